// Package catalog reads table definitions from information_schema, together
// with a binlog position at which they are valid. It corrects what
// information_schema omits or garbles, such as hidden columns, the order of
// unique keys, and ENUM and SET values.
package catalog
