// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>The decision of an <see cref="ILinkPolicy"/> about one transmission.</summary>
/// <param name="Action">What happens to the transmission.</param>
/// <param name="Delay">The delay from now. Transmissions in one direction of a connection never overtake each other.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LinkDecision(LinkAction Action, TimeSpan Delay)
{
    /// <summary>Delivers the transmission after a delay.</summary>
    /// <param name="delay">The delay. Zero delivers it immediately.</param>
    public static LinkDecision Deliver(TimeSpan delay = default) => new(LinkAction.Deliver, delay);

    /// <summary>Loses the transmission. See <see cref="LinkAction.Drop"/>.</summary>
    public static LinkDecision Drop() => new(LinkAction.Drop, default);

    /// <summary>Breaks the connection. See <see cref="LinkAction.Reset"/>.</summary>
    /// <param name="delay">The time until both sides notice.</param>
    public static LinkDecision Reset(TimeSpan delay = default) => new(LinkAction.Reset, delay);
}
