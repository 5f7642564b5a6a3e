// Package lists adds to package slices. Its searches are linear, so they suit short lists.
package lists

import (
	"slices"
	"strings"
)

// AppendNew appends the items that list lacks.
func AppendNew[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// Delete removes each occurrence of the items. Like [slices.DeleteFunc], it modifies list.
func Delete[T comparable](list []T, items ...T) []T {
	return slices.DeleteFunc(list, func(item T) bool { return slices.Contains(items, item) })
}

// Without is like [Delete], but returns a copy.
func Without[T comparable](list []T, items ...T) []T { return Delete(slices.Clone(list), items...) }

// Find returns a pointer to the first element that matches, or nil.
func Find[T any](list []T, match func(T) bool) *T {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return &list[i]
	}
	return nil
}

// ContainsAll reports whether list has each of the items.
func ContainsAll[T comparable](list, items []T) bool {
	return !slices.ContainsFunc(items, func(item T) bool { return !slices.Contains(list, item) })
}

// Overlap reports whether two lists have an element in common.
func Overlap[T comparable](a, b []T) bool {
	return slices.ContainsFunc(a, func(item T) bool { return slices.Contains(b, item) })
}

// ContainsFold is [slices.Contains] in any letter case.
func ContainsFold(list []string, text string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return strings.EqualFold(item, text) })
}
