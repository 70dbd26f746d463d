// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Rpc.InMemory;

namespace Swarm.Rpc.Internal;

/// <summary>The outcome that an <see cref="ILinkPolicy"/> chooses for a transmission.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LinkDecision
{
    internal LinkAction Action { get; private init; }

    /// <summary>Gets the delay before the action takes effect. A connection never reorders transmissions in the same direction.</summary>
    internal TimeSpan Delay { get; private init; }

    /// <summary>Delivers the transmission after a delay.</summary>
    /// <param name="delay">The delay, or zero to deliver immediately.</param>
    public static LinkDecision Deliver(TimeSpan delay = default) => new() { Action = LinkAction.Deliver, Delay = delay };

    /// <summary>Drops the transmission. See <see cref="LinkAction.Drop"/>.</summary>
    public static LinkDecision Drop() => new() { Action = LinkAction.Drop };

    /// <summary>Resets the connection. See <see cref="LinkAction.Reset"/>.</summary>
    /// <param name="delay">The time until both sides notice.</param>
    public static LinkDecision Reset(TimeSpan delay = default) => new() { Action = LinkAction.Reset, Delay = delay };
}
