// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// A broadcast topic. Messages are delivered to each subscriber at most once, in order per sender. Implementations are thread-safe.
/// </summary>
/// <typeparam name="TMessage">The message type.</typeparam>
public interface IBroadcastTopic<TMessage>
{
    /// <summary>Publishes a message to subscribers on all hosts, including this one, without waiting for delivery.</summary>
    /// <param name="message">The message, up to 1 MiB.</param>
    /// <exception cref="ArgumentException">The message is null, too large, or has a lone surrogate.</exception>
    /// <exception cref="InvalidOperationException">The host has stopped.</exception>
    void Publish(TMessage message);

    /// <summary>
    /// Publishes a message immediately, then applies backpressure to avoid overflowing buffers. A host that awaits each call is limited to
    /// 16 MiB per second after a 2 MiB burst. The delay does not depend on other hosts.
    /// </summary>
    /// <param name="message">The message, up to 1 MiB.</param>
    /// <param name="cancellationToken">Cancels the delay. The message is still sent.</param>
    /// <returns>A task that completes when the next message can be published. Completion does not confirm delivery.</returns>
    /// <exception cref="ArgumentException">The message is null, too large, or has a lone surrogate.</exception>
    /// <exception cref="InvalidOperationException">The host has stopped.</exception>
    Task PublishAsync(TMessage message, CancellationToken cancellationToken = default);

    /// <summary>
    /// Subscribes to messages published from now on. Callbacks run one at a time, and any exceptions they throw are logged.
    /// </summary>
    /// <param name="onMessage">Called for each message.</param>
    /// <param name="onGap">
    /// Called when messages may have been missed because a host crashed or was disconnected, the subscriber fell 8 MiB behind, or a message
    /// could not be deserialized. Use it to reload any state that the messages keep up to date.
    /// </param>
    /// <returns>The subscription. Dispose it to unsubscribe, which does not wait for a running callback.</returns>
    /// <remarks>Both callbacks receive a token that is canceled when the subscription is disposed or the host stops.</remarks>
    IDisposable Subscribe(Func<TMessage, CancellationToken, Task> onMessage, Func<CancellationToken, Task> onGap);
}
