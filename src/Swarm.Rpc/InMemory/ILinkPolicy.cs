// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>
/// Controls delay, loss and connection resets on an <see cref="InMemoryNetwork"/>. The network calls the policy on the side of the sender,
/// in the order of sending.
/// </summary>
internal interface ILinkPolicy
{
    /// <summary>
    /// Decides what happens to one transmission. A transmission is a connection attempt, the start of a call, a message, a response or a
    /// cancellation.
    /// </summary>
    /// <param name="from">The name of the host that sends.</param>
    /// <param name="to">The name of the host that receives.</param>
    /// <param name="size">The size of the message in bytes. 0 if the transmission contains no message.</param>
    LinkDecision Decide(string from, string to, int size);
}

/// <summary>The decision of an <see cref="ILinkPolicy"/> about one transmission.</summary>
/// <param name="Action">What happens to the transmission.</param>
/// <param name="Delay">The delay from now. Transmissions in one direction of a connection never overtake each other.</param>
internal readonly record struct LinkDecision(LinkAction Action, TimeSpan Delay)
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

/// <summary>Specifies what happens to a transmission on an <see cref="InMemoryNetwork"/>.</summary>
internal enum LinkAction
{
    /// <summary>The transmission arrives.</summary>
    Deliver,

    /// <summary>
    /// The transmission is lost. As on a real stream, all later transmissions in the same direction of the connection are lost too. After
    /// 20 s, the connection breaks on both sides.
    /// </summary>
    Drop,

    /// <summary>The connection breaks on both sides. Open calls fail with Unavailable.</summary>
    Reset,
}
