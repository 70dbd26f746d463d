// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Gateway.Publishing;

/// <summary>
/// An immutable, thread-safe table that maps requests to services. It is cheap to build, unlike ASP.NET Core's routing tables, which take
/// almost a second to rebuild for each new route with 1,000 host names.
/// </summary>
internal sealed class RouteTable<T>
    where T : class
{
    private const string AnyHost = "";

    // Routes by host name, longest path first.
    private readonly Dictionary<string, List<(PathString Path, T Route, PublishedService Service)>> _hosts = new(
        StringComparer.OrdinalIgnoreCase
    );

    private readonly List<string> _conflicts = [];

    /// <summary>Creates a table.</summary>
    /// <param name="routes">The services and their routes. If two share a host name and path, the first wins.</param>
    public RouteTable(IEnumerable<(PublishedService Service, T Route)> routes)
    {
        foreach ((PublishedService service, T route) in routes)
        {
            foreach (string host in service.Hosts.Split(',').Distinct(StringComparer.Ordinal))
            {
                Add(host, service, route);
            }
        }

        foreach (var paths in _hosts.Values)
        {
            paths.Sort(static (a, b) => b.Path.Value!.Length.CompareTo(a.Path.Value!.Length));
        }
    }

    /// <summary>Gets a message for each host name and path claimed by more than one service.</summary>
    public IReadOnlyList<string> Conflicts => _conflicts;

    /// <summary>Finds the route for a request.</summary>
    /// <param name="host">The host name, without a port.</param>
    /// <returns>The route, or null if no published service matches.</returns>
    public T? Find(string host, PathString path)
    {
        host = host.TrimEnd('.');
        if (Find(host, path, out T? route))
        {
            return route;
        }

        for (int dot = host.IndexOf('.', StringComparison.Ordinal); dot >= 0; dot = host.IndexOf('.', dot + 1))
        {
            if (Find("*" + host[dot..], path, out route))
            {
                return route;
            }
        }

        return Find(AnyHost, path, out route) ? route : null;
    }

    private bool Find(string host, PathString path, out T? route)
    {
        route = null;
        if (_hosts.TryGetValue(host, out var paths))
        {
            foreach ((PathString prefix, T found, _) in paths)
            {
                if (path.StartsWithSegments(prefix, StringComparison.OrdinalIgnoreCase))
                {
                    route = found;
                    return true;
                }
            }
        }

        return false;
    }

    private void Add(string host, PublishedService service, T route)
    {
        if (!_hosts.TryGetValue(host, out var paths))
        {
            paths = [];
            _hosts.Add(host, paths);
        }

        var path = new PathString(service.Path);
        int taken = paths.FindIndex(p => p.Path.Value!.Equals(service.Path, StringComparison.OrdinalIgnoreCase));
        if (taken < 0)
        {
            paths.Add((path, route, service));
        }
        else
        {
            string at = $"{(host.Length > 0 ? host : "all host names")}{(service.Path.Length > 0 ? service.Path : "/")}";
            _conflicts.Add(
                $"service {service.Name} is not published at {at} because the older service {paths[taken].Service.Name} already uses that "
                    + $"route. Change the {GatewayLabels.Host} or {GatewayLabels.Path} label on one of them"
            );
        }
    }
}
