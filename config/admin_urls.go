package config

import "strings"

// AdminURLs returns each address of AdminURL, without a trailing slash. One that has no scheme gets that of the first.
func (p *Pulsar) AdminURLs() (urls []string) {
	scheme, _, _ := strings.Cut(p.AdminURL, "://")
	for address := range strings.SplitSeq(p.AdminURL, ",") {
		address = strings.TrimSpace(address)
		if !strings.Contains(address, "://") {
			address = scheme + "://" + address
		}
		urls = append(urls, strings.TrimSuffix(address, "/"))
	}
	return urls
}
