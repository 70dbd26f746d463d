// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Manager.Internal;

/// <summary>The duration and the limits of leases (<c>swarm.ext.v1.Leases</c>). All managers and nodes use the same values.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LeaseRules
{
    /// <summary>
    /// The maximum time from a renewal to the end of a lease: 15 s. A holder can request less. This value is part of the protocol, because
    /// earlier versions always use it. With another value, two nodes of different versions could hold a lease at the same time.
    /// </summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(15);

    /// <summary>The maximum length of a name or a holder id, in characters.</summary>
    public const int MaxNameLength = 256;

    /// <summary>The maximum number of names in one request.</summary>
    public const int MaxNames = 100;

    /// <summary>The maximum number of leases in a cluster.</summary>
    internal const int MaxLeases = 1000;

    /// <summary>Converts the duration in a request or in a stored lease. 0 is the value of earlier versions.</summary>
    internal static TimeSpan GetDuration(uint milliseconds) => milliseconds == 0 ? Duration : TimeSpan.FromMilliseconds(milliseconds);
}
