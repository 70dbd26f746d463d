// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Grpc.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Login;

namespace Swarm.Dashboard;

/// <summary>Creates single-use dashboard sign-in links for applications that have no user accounts. Thread-safe.</summary>
/// <remarks>Links are kept in memory and do not survive a restart.</remarks>
public sealed class SwarmDashboardLinks
{
    /// <summary>The maximum number of unused links. At the limit, each new link evicts the oldest.</summary>
    public const int MaxLinks = 100;

    /// <summary>How long a link is valid (10 minutes).</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private const int CodeLength = 48;

    private readonly Lock _lock = new();
    private readonly Queue<(string Code, LinkPermissions Permissions, DateTimeOffset ExpiresAt)> _links = new();
    private readonly TimeProvider _time;
    private readonly MonotonicClock _clock;

    /// <summary>Initializes a new instance with no links.</summary>
    /// <param name="address">The URL at which browsers reach the dashboard, such as <c>http://127.0.0.1:4280/</c>.</param>
    /// <param name="time">The time provider. Defaults to the system clock.</param>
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

    /// <summary>Gets the dashboard URL, with a trailing slash.</summary>
    public Uri Address { get; }

    /// <summary>Creates a sign-in link that is valid for <see cref="Lifetime"/>.</summary>
    /// <param name="isReadOnly">True to grant read-only access.</param>
    /// <returns>The URL to open in a browser. Anyone who has it can redeem it.</returns>
    public Uri Create(bool isReadOnly) => Create(new LinkPermissions(isReadOnly, "")).Address;

    /// <summary>Creates the gRPC service for <c>swarmctl dashboard login</c>.</summary>
    /// <remarks>Host it in a manager feature that declares <c>MethodPolicy.DashboardLinks</c>, without forwarding to the leader.</remarks>
    public ServerServiceDefinition CreateService() => Api.Ext.DashboardLinks.BindService(new DashboardLinkService(this));

    /// <summary>Creates a sign-in link.</summary>
    /// <param name="permissions">The permissions to grant.</param>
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

        // Browsers don't send the URL fragment, which keeps the code out of proxy logs.
        return new DashboardLink(new Uri(Address, "login#" + code), _time.GetUtcNow() + Lifetime);
    }

    /// <summary>Redeems and invalidates a link.</summary>
    /// <param name="code">The code in the link.</param>
    /// <returns>The granted permissions, or null if the link is unknown, expired or already used.</returns>
    internal LinkPermissions? Redeem(string code)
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

    // Compare in constant time to prevent timing attacks.
    private static bool AreEqual(string a, string b) =>
        CryptographicOperations.FixedTimeEquals(MemoryMarshal.AsBytes(a.AsSpan()), MemoryMarshal.AsBytes(b.AsSpan()));
}
