// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Swarm.FusionCache;

/// <summary>A thread-safe backplane for a single cache.</summary>
/// <remarks>With a distributed cache, hosts share values and timestamps, so all messages are passed through unchanged.</remarks>
internal sealed class SwarmBackplane(IFusionCache cache, IClusterBroadcast broadcast, FactoryLocks locks, FusionCacheEntryOptions ofTags)
    : IFusionCacheBackplane
{
    private readonly FusionCacheEntryOptions _localOnlyOptions = ofTags
        .Duplicate()
        .SetSkipDistributedCacheWrite(true, skipBackplaneNotifications: true);
    private IBroadcastTopic<ReadOnlyMemory<byte>>? _topic;
    private IDisposable? _subscription;

    private static long Now => TimeProvider.System.GetUtcNow().UtcTicks;

    public void Subscribe(BackplaneSubscriptionOptions options)
    {
        locks.RemoveOutdated = key => options.IncomingMessageHandler!(BackplaneMessage.CreateForEntryExpire("swarm", key, Now));
        _topic = broadcast.GetBinaryTopic($"fusion-cache/{options.ChannelName}");
        _subscription = _topic.Subscribe(
            (data, _) => ReceiveAsync(data, options),
            token => cache.ClearAsync(allowFailSafe: true, _localOnlyOptions, token).AsTask()
        );
    }

    public ValueTask SubscribeAsync(BackplaneSubscriptionOptions options)
    {
        Subscribe(options);
        return ValueTask.CompletedTask;
    }

    public void Unsubscribe() => _subscription?.Dispose();

    public ValueTask UnsubscribeAsync()
    {
        Unsubscribe();
        return ValueTask.CompletedTask;
    }

    public void Publish(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default)
    {
        bool isSet = message.Action == BackplaneMessageAction.EntrySet;
        bool isFromFactory = isSet && locks.IsFromFactory(message.CacheKey!, message.Timestamp);
        bool canTimeOut = (options.MemoryLockTimeout ?? options.LockTimeout) != Timeout.InfiniteTimeSpan;
        if (isSet && !isFromFactory && canTimeOut && locks.MayHaveChanged(message.CacheKey!, message.Timestamp))
        {
            locks.RemoveOutdated(message.CacheKey!);
        }

        // Without a distributed cache, don't broadcast factory results. Hosts would keep evicting each other's values, and every read would
        // call the factory.
        if (cache.HasDistributedCache || !isFromFactory)
        {
            locks.OnChanged(message.CacheKey!, message.Timestamp);
            (_topic ?? throw new InvalidOperationException("The backplane is not subscribed yet.")).Publish(
                BackplaneMessage.ToByteArray(message)
            );
        }
    }

    public ValueTask PublishAsync(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default)
    {
        Publish(message, options, token);
        return ValueTask.CompletedTask;
    }

    private Task ReceiveAsync(ReadOnlyMemory<byte> data, BackplaneSubscriptionOptions options)
    {
        BackplaneMessage message = BackplaneMessage.FromByteArray(data.ToArray());
        if (message.SourceId == options.CacheInstanceId)
        {
            return Task.CompletedTask;
        }

        // FusionCache ignores changes that look older than its entry, and the sender's clock may be behind ours.
        message.Timestamp = cache.HasDistributedCache ? message.Timestamp : Now;
        locks.OnChanged(message.CacheKey!, Now);
        return options.IncomingMessageHandlerAsync!(message).AsTask();
    }
}
