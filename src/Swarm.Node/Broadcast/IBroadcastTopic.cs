// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>One topic of the broadcast. Each subscriber gets a message at most once, in the order of its sender. Thread-safe.</summary>
/// <typeparam name="TMessage">The type of its messages.</typeparam>
public interface IBroadcastTopic<TMessage>
{
    /// <summary>Sends a message to the subscribers on all hosts, also on this one. It returns at once, and waits for nobody.</summary>
    /// <param name="message">The message. At most 1 MiB.</param>
    /// <exception cref="ArgumentException">The message is null, or too large.</exception>
    /// <exception cref="InvalidOperationException">The host has stopped.</exception>
    void Publish(TMessage message);

    /// <summary>
    /// Does the same at once, but lets a loop wait. After 2 MiB, a host that awaits each call sends at most 16 MiB in a second, so that it
    /// does not overflow the buffers. The wait does not depend on any other host.
    /// </summary>
    /// <param name="message">The message. At most 1 MiB.</param>
    /// <param name="cancellationToken">Ends the wait. The message is still sent.</param>
    /// <returns>Completes when the next message can follow. It does not say that any host has this one.</returns>
    /// <exception cref="ArgumentException">The message is null, or too large.</exception>
    /// <exception cref="InvalidOperationException">The host has stopped.</exception>
    Task PublishAsync(TMessage message, CancellationToken cancellationToken = default);

    /// <summary>Receives the messages that are published from now on. The functions run one at a time. Their exceptions are logged.</summary>
    /// <param name="onMessage">Receives a message.</param>
    /// <param name="onGap">
    /// Runs if this subscriber may have missed messages: a host has died or was cut off, the subscriber is 8 MiB behind, or it cannot read a
    /// message. Read the state again that the messages are about.
    /// </param>
    /// <returns>The subscription. Dispose it to unsubscribe, which does not wait for a running callback.</returns>
    /// <remarks>Both callbacks receive a token that is canceled when the subscription is disposed or the host stops.</remarks>
    IDisposable Subscribe(Func<TMessage, CancellationToken, Task> onMessage, Func<CancellationToken, Task> onGap);
}
