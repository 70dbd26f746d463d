// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>The outcome that an <see cref="ILinkPolicy"/> chooses for a transmission.</summary>
/// <param name="Action">What happens to the transmission.</param>
/// <param name="Delay">
/// The delay before the action takes effect. Transmissions in the same direction on a connection are never reordered.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LinkDecision(LinkAction Action, TimeSpan Delay)
{
    /// <summary>Delivers the transmission after a delay.</summary>
    /// <param name="delay">The delay, or zero to deliver immediately.</param>
    public static LinkDecision Deliver(TimeSpan delay = default) => new(LinkAction.Deliver, delay);

    /// <summary>Drops the transmission. See <see cref="LinkAction.Drop"/>.</summary>
    public static LinkDecision Drop() => new(LinkAction.Drop, default);

    /// <summary>Resets the connection. See <see cref="LinkAction.Reset"/>.</summary>
    /// <param name="delay">The time until both sides notice.</param>
    public static LinkDecision Reset(TimeSpan delay = default) => new(LinkAction.Reset, delay);
}
