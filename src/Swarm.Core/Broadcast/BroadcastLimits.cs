// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>The sizes and the times on which the hosts and the relays of the broadcast agree.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class BroadcastLimits
{
    /// <summary>The bytes of one message.</summary>
    public const int MaxMessageBytes = 1024 * 1024;

    /// <summary>The bytes that a sender keeps, and that wait for one subscriber. A relay keeps twice as many.</summary>
    public const int BufferBytes = 8 * 1024 * 1024;

    /// <summary>The bytes that a message or a batch counts in a buffer, besides its data.</summary>
    public const int OverheadBytes = 100;

    /// <summary>The maximum number of relays that a host may report reading.</summary>
    public const int MaxRelays = 64;

    /// <summary>The maximum length of a sender id, a relay id or a host name.</summary>
    public const int MaxNameLength = 64;

    /// <summary>The epoch of a process that has sent all its messages, and ends.</summary>
    public const long LastEpoch = long.MaxValue;

    /// <summary>Gets the time for which senders and relays keep a message.</summary>
    public static TimeSpan Retention { get; } = TimeSpan.FromSeconds(15);

    /// <summary>Gets the interval at which both ends check their times. A host sends its status at every second check.</summary>
    public static TimeSpan Tick { get; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Gets the silence after which each end closes a call.</summary>
    public static TimeSpan MaxSilence { get; } = TimeSpan.FromSeconds(2.5);
}
