// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Size limits and timings shared by broadcast hosts and relays.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class BroadcastLimits
{
    /// <summary>The maximum message size, in bytes.</summary>
    public const int MaxMessageBytes = 1024 * 1024;

    /// <summary>The buffer size, in bytes, for each sender and each subscriber. A relay's buffer is twice as large.</summary>
    public const int BufferBytes = 8 * 1024 * 1024;

    /// <summary>The overhead, in bytes, that each message or batch counts against a buffer in addition to its data.</summary>
    public const int OverheadBytes = 100;

    /// <summary>The maximum number of relays that a host may report reading.</summary>
    public const int MaxRelays = 64;

    /// <summary>The maximum length of a sender ID, relay ID or host name.</summary>
    public const int MaxNameLength = 64;

    /// <summary>The epoch that signals that a process has sent all its messages and is exiting.</summary>
    public const long LastEpoch = long.MaxValue;

    /// <summary>Gets how long senders and relays retain a message.</summary>
    public static TimeSpan Retention { get; } = TimeSpan.FromSeconds(15);

    /// <summary>Gets how often hosts and relays check their timeouts. A host sends its status on every other tick.</summary>
    public static TimeSpan Tick { get; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Gets how long either side waits without receiving anything before it closes the stream.</summary>
    public static TimeSpan MaxSilence { get; } = TimeSpan.FromSeconds(2.5);
}
