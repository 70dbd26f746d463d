// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Dashboard.Login;

namespace Swarm.Dashboard;

/// <summary>
/// Creates links with which people sign in to a dashboard, for programs without users of their own. Each link works once. Thread-safe.
/// </summary>
/// <remarks>The links are in memory. After a restart of the program, they no longer work.</remarks>
public sealed class SwarmDashboardLinks
{
    /// <summary>The maximum number of unused links. A new link replaces the oldest one.</summary>
    public const int MaxLinks = 100;

    /// <summary>The time for which a link works: 10 minutes.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private const int CodeLength = 48;

    private readonly Lock _lock = new();
    private readonly Queue<(string Code, LinkPermissions Permissions, DateTimeOffset ExpiresAt)> _links = new();
    private readonly TimeProvider _time;
    private readonly MonotonicClock _clock;

    /// <summary>Creates an object without links.</summary>
    /// <param name="address">The address of the dashboard for browsers, for example <c>http://127.0.0.1:4280/</c>.</param>
    /// <param name="time">The clock. Default: the system clock.</param>
    /// <exception cref="ArgumentException">The address is not absolute.</exception>
    public SwarmDashboardLinks(Uri address, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(address);
        if (!address.IsAbsoluteUri)
        {
            throw new ArgumentException("the address must be absolute, for example http://127.0.0.1:4280/", nameof(address));
        }

        Address = address.AbsoluteUri.EndsWith('/') ? address : new Uri(address.AbsoluteUri + "/");
        _time = time ?? TimeProvider.System;
        _clock = new MonotonicClock(_time);
    }

    /// <summary>Gets who may call the methods of <see cref="CreateService"/>.</summary>
    public static IReadOnlyDictionary<string, AllowedCallers> Roles =>
        new Dictionary<string, AllowedCallers>
        {
            ["/swarm.ext.v1.DashboardLinks/Create"] =
                AllowedCallers.Manager | AllowedCallers.Client | AllowedCallers.ReadOnlyClient | AllowedCallers.ExceptWorkers,
        };

    /// <summary>Gets the address of the dashboard. It ends with a slash.</summary>
    public Uri Address { get; }

    /// <summary>Creates a link.</summary>
    /// <param name="isReadOnly">True if the person may only read.</param>
    public DashboardLink Create(bool isReadOnly) => Create(new LinkPermissions(isReadOnly, ""));

    /// <summary>Creates the gRPC service for <c>swarmctl dashboard login</c>.</summary>
    /// <remarks>Serve it from a manager feature with <see cref="Roles"/>, and without forwarding to the leader.</remarks>
    public ServerServiceDefinition CreateService() => Api.Ext.DashboardLinks.BindService(new DashboardLinkService(this));

    /// <summary>Creates a link.</summary>
    /// <param name="permissions">The permissions of the person.</param>
    internal DashboardLink Create(LinkPermissions permissions)
    {
        string code = RandomNumberGenerator.GetHexString(CodeLength, lowercase: true);

        lock (_lock)
        {
            if (_links.Count == MaxLinks)
            {
                _links.Dequeue();
            }

            _links.Enqueue((code, permissions, _clock.Now + Lifetime));
        }

        // Browsers do not send the part after '#'. So the code is not in the logs of proxies.
        return new DashboardLink(new Uri(Address, "login#" + code), _time.GetUtcNow() + Lifetime);
    }

    /// <summary>Uses a link. It does not work a second time.</summary>
    /// <param name="code">The code in the link.</param>
    /// <returns>The permissions of the person. Null if the link was used, has expired, or never existed.</returns>
    internal LinkPermissions? Use(string code)
    {
        DateTimeOffset now = _clock.Now;
        lock (_lock)
        {
            LinkPermissions? permissions = null;
            for (int i = _links.Count; i > 0; i--)
            {
                (string Code, LinkPermissions Permissions, DateTimeOffset ExpiresAt) link = _links.Dequeue();
                if (link.ExpiresAt > now && AreEqual(link.Code, code))
                {
                    permissions = link.Permissions;
                }
                else if (link.ExpiresAt > now)
                {
                    _links.Enqueue(link);
                }
            }

            return permissions;
        }
    }

    // The time of the comparison must not show how much of a guess is right.
    private static bool AreEqual(string a, string b) =>
        CryptographicOperations.FixedTimeEquals(MemoryMarshal.AsBytes(a.AsSpan()), MemoryMarshal.AsBytes(b.AsSpan()));
}
