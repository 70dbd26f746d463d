// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <inheritdoc/>
internal sealed class ClusterBroadcast(BroadcastRunner runner) : IClusterBroadcast
{
    private const int MaxTopicLength = 256;

    [RequiresUnreferencedCode(MessageJson.NeedsReflection)]
    [RequiresDynamicCode(MessageJson.NeedsReflection)]
    public IBroadcastTopic<TMessage> GetTopic<TMessage>(string name) => GetTopic(name, MessageJson.Create<TMessage>());

    public IBroadcastTopic<TMessage> GetTopic<TMessage>(string name, JsonTypeInfo<TMessage> json)
    {
        CheckName(name);
        ArgumentNullException.ThrowIfNull(json);

        // Each host gets its own copy of a message, so one that doesn't know a new member takes nothing from those that do.
        StoredJson<TMessage> stored = json.ForStorage();
        return new Topic<TMessage>(
            runner,
            name,
            message => Serialize(message, stored),
            data => stored.Deserialize(data, allowsExtraMembers: true)
        );
    }

    public IBroadcastTopic<ReadOnlyMemory<byte>> GetBinaryTopic(string name)
    {
        CheckName(name);
        return new Topic<ReadOnlyMemory<byte>>(runner, name, static data => data, static data => data);
    }

    private static ReadOnlyMemory<byte> Serialize<T>(T message, StoredJson<T> json)
    {
        ReadOnlyMemory<byte> data = json.Serialize(message);
        try
        {
            json.RequireRoundTrip(message, data);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException or InvalidOperationException)
        {
            // Subscribers may use another type. If not, they report a gap.
        }

        return data;
    }

    private static void CheckName(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (!UntrustedText.IsPrintable(name, MaxTopicLength))
        {
            throw new ArgumentException(
                $"The name must be 1 to {MaxTopicLength} characters long and must not contain control characters or lone surrogates.",
                nameof(name)
            );
        }
    }

    private sealed class Topic<T>(
        BroadcastRunner runner,
        string name,
        Func<T, ReadOnlyMemory<byte>> write,
        Func<ReadOnlyMemory<byte>, T> read
    ) : IBroadcastTopic<T>
    {
        public void Publish(T message) => Send(message);

        public Task PublishAsync(T message, CancellationToken cancellationToken = default) =>
            runner.PaceAsync(Send(message), cancellationToken);

        private int Send(T message)
        {
            ReadOnlyMemory<byte> data = message is null ? throw new ArgumentNullException(nameof(message)) : write(message);
            if (data.Length > BroadcastLimits.MaxMessageBytes)
            {
                throw new ArgumentException(
                    $"The message for topic '{name}' is {data.Length} bytes, which exceeds the 1 MiB limit. "
                        + "Send an ID instead, and let subscribers load the data.",
                    nameof(message)
                );
            }

            runner.Publish(new BroadcastMessage { Topic = name, Data = ByteString.CopyFrom(data.Span) });
            return data.Length;
        }

        public IDisposable Subscribe(Func<T, CancellationToken, Task> onMessage, Func<CancellationToken, Task> onGap)
        {
            ArgumentNullException.ThrowIfNull(onMessage);
            ArgumentNullException.ThrowIfNull(onGap);
            return runner.Subscriptions.Add(name, Receive, onGap);

            Task Receive(ByteString data, CancellationToken cancellationToken)
            {
                T message;
                try
                {
                    message = read(data.Memory);
                }
                catch (Exception e)
                {
                    BroadcastLog.MessageUnreadable(runner.Logger, name, typeof(T).Name, e.Message);
                    return onGap(cancellationToken);
                }

                return onMessage(message, cancellationToken);
            }
        }
    }
}
