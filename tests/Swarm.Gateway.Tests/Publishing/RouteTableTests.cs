// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Microsoft.AspNetCore.Http;
using Swarm.Core.Internal;
using Swarm.Gateway.Publishing;

namespace Swarm.Gateway.Tests.Publishing;

public sealed class RouteTableTests
{
    private static readonly string[] Hosts = ["", "example", "a.example", "b.a.example", "*.example", "*.a.example"];
    private static readonly string[] Paths = ["", "/x", "/x/y", "/X", "/xy"];

    [Theory]
    [InlineData("shop.example", "/", "shop")]
    [InlineData("SHOP.example", "/cart", "shop")]
    [InlineData("shop.example", "/api/v2", "api")]
    [InlineData("shop.example", "/apiary", "shop")]
    [InlineData("de.shop.example", "/api", "all")]
    [InlineData("other.example", "/", null)]
    [InlineData("other.example", "/status/now", "status")]
    public void Find_Request_SelectsTheMostExactRoute(string host, string path, string? expected)
    {
        RouteTable<string> table = Create(
            ("shop", "shop.example", ""),
            ("api", "shop.example", "/api"),
            ("all", "*.shop.example", ""),
            ("status", "", "/status")
        );

        Assert.Equal(expected, table.Find(host, path));
        Assert.Empty(table.Conflicts);
    }

    [Fact]
    public void Create_SameAddressTwice_KeepsTheFirst()
    {
        RouteTable<string> table = Create(("old", "a.example,b.example", "/x"), ("new", "b.example,c.example", "/X"));

        Assert.Equal(("old", "new"), (table.Find("b.example", "/x"), table.Find("c.example", "/x")));
        MessageAssert.Mentions(Assert.Single(table.Conflicts), "service new", "b.example/X", "older service old");
    }

    [Fact]
    public void Find_AnyRoutes_GivesTheSameAsASearchOfAll() =>
        Gen.Select(Gen.Int[0, Hosts.Length - 1], Gen.Int[0, Paths.Length - 1])
            .Array[0, 12]
            .Seeded()
            .Sample(static routes =>
            {
                (string Name, string Host, string Path)[] all =
                [
                    .. routes.Select(static (r, i) => ($"r{i}", Hosts[r.Item1], Paths[r.Item2])),
                ];
                RouteTable<string> table = Create(all);
                foreach (string host in Hosts.Where(static h => h.Length > 0 && h[0] != '*').Append("c.b.a.example"))
                {
                    foreach (string path in Paths.Append("/x/z").Append("/x/y/z"))
                    {
                        string? expected = all.Where(r => IsMatch(r.Host, host))
                            .Where(r => new PathString(path).StartsWithSegments(r.Path, StringComparison.OrdinalIgnoreCase))
                            .OrderByDescending(r => r.Host == host)
                            .ThenByDescending(static r => r.Host.Length)
                            .ThenByDescending(static r => r.Path.Length)
                            .Select(static r => r.Name)
                            .FirstOrDefault();
                        Assert.Equal(expected, table.Find(host, path));
                    }
                }
            });

    private static bool IsMatch(string pattern, string host) =>
        pattern.Length == 0 || pattern == host || (pattern[0] == '*' && host.EndsWith(pattern[1..], StringComparison.Ordinal));

    private static RouteTable<string> Create(params (string Name, string Hosts, string Path)[] routes) =>
        new(routes.Select(static r => (new PublishedService("id-" + r.Name, r.Name, r.Hosts, r.Path), r.Name)));
}
