// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;

namespace Swarm.Core.Internal;

/// <summary>
/// The timeouts that decide whether a healthy host keeps its lease when the leader or a connection fails. They are defined together because
/// they share one budget: detecting the failure, an election with one split vote, and reaching the new leader must all fit within
/// two thirds of <see cref="LeaseDuration"/>, at round trips of up to 100 ms.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FailoverBudget
{
    /// <summary>
    /// The padding, in bytes, that a path must carry in both directions before it is trusted. It fills a jumbo frame, so an MTU black hole
    /// fails the check even though small messages get through. IS-IS pads its hello packets for the same reason (RFC 3719, section 6).
    /// </summary>
    public const int PaddingBytes = 9_000;

    /// <summary>The number of full ticks of silence from a manager after which connections to and from it are probed.</summary>
    public const int ProbeAfterTicks = 3;

    /// <summary>Gets a zero-filled buffer of <see cref="PaddingBytes"/> bytes.</summary>
    public static ByteString Padding { get; } = ByteString.CopyFrom(new byte[PaddingBytes]);

    /// <summary>Gets the default, and shortest, lease duration: 6 s.</summary>
    public static TimeSpan LeaseDuration => TimeSpan.FromSeconds(6);

    /// <summary>Gets the default Raft tick: 100 ms. An election timeout is 10 to 15 ticks.</summary>
    public static TimeSpan Tick => LeaseDuration / 60;

    /// <summary>Gets how long a forwarded call can take before its connection is probed: 500 ms.</summary>
    public static TimeSpan SlowCall => LeaseDuration / 12;

    /// <summary>Gets how long a probe waits on an open connection before it also tries a new one.</summary>
    /// <param name="electionTimeout">The minimum election timeout.</param>
    public static TimeSpan RedialAfter(TimeSpan electionTimeout) => electionTimeout * 0.2;

    /// <summary>Gets the padding for a response: as much as the request had, up to <see cref="PaddingBytes"/>.</summary>
    public static ByteString Echo(ByteString padding) => padding.Length <= PaddingBytes ? padding : Padding;
}
