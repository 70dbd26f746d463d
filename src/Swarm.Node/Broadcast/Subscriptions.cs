// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Tracks this host's subscribers. Each has a separate queue, so a slow one cannot delay the others. Thread-safe.</summary>
internal sealed class Subscriptions(IMailboxFactory mailboxes, ILogger logger)
{
    private static readonly TimeSpan MaxCallTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);
    private readonly Dictionary<string, long> _lastLogged = new(StringComparer.Ordinal);
    private readonly IMailboxFactory _mailboxes = mailboxes;
    private readonly ILogger _logger = logger;
    private readonly Lock _changes = new();

    // Copy-on-write, so that lookups need no lock.
    private volatile Dictionary<string, Subscription[]> _byTopic = new(StringComparer.Ordinal);

    /// <summary>Gets a topic whose subscriber is stuck in a callback, or null if there is none.</summary>
    public string? BlockedTopic => All.FirstOrDefault(static subscription => subscription.IsBlocked)?.Topic;

    private IEnumerable<Subscription> All => _byTopic.Values.SelectMany(static subscriptions => subscriptions);

    public IDisposable Add(string topic, Func<ByteString, CancellationToken, Task> onMessage, Func<CancellationToken, Task> onGap)
    {
        var subscription = new Subscription(this, topic, onMessage, onGap);
        Change(topic, others => [.. others, subscription]);
        return subscription;
    }

    public void Deliver(BroadcastMessage message)
    {
        _byTopic.TryGetValue(message.Topic, out Subscription[]? subscriptions);
        foreach (Subscription subscription in subscriptions ?? [])
        {
            subscription.Add(message.Data);
        }
    }

    public void ReportGap(string reason)
    {
        List<Subscription> all = [.. All];
        if (all.Count > 0)
        {
            LogGap(reason);
            all.ForEach(static subscription => subscription.Add(data: null));
        }
    }

    public void DisposeAll() => All.ToList().ForEach(static subscription => subscription.Dispose());

    // Rate-limited, because a flood of messages can cause many gaps per second.
    private void LogGap(string reason)
    {
        lock (_lastLogged)
        {
            List<string> old = [.. _lastLogged.Keys.Where(key => _mailboxes.Time.GetElapsedTime(_lastLogged[key]) >= LogInterval)];
            old.ForEach(key => _lastLogged.Remove(key));
            if (!_lastLogged.TryAdd(reason, _mailboxes.Time.GetTimestamp()))
            {
                return;
            }
        }

        BroadcastLog.MessagesMissed(_logger, reason);
    }

    private void Change(string topic, Func<Subscription[], Subscription[]> change)
    {
        lock (_changes)
        {
            var next = new Dictionary<string, Subscription[]>(_byTopic, StringComparer.Ordinal);
            next[topic] = change(next.GetValueOrDefault(topic, []));
            if (next[topic].Length == 0)
            {
                next.Remove(topic);
            }

            _byTopic = next;
        }
    }

    private sealed class Subscription(
        Subscriptions owner,
        string topic,
        Func<ByteString, CancellationToken, Task> onMessage,
        Func<CancellationToken, Task> onGap
    ) : IDisposable
    {
        private readonly Lock _gate = new();

        // Never disposed: it has no timer, and a running callback may still use its token.
        private readonly CancellationTokenSource _unsubscribed = new();

        // A null entry marks a gap.
        private readonly Queue<ByteString?> _queue = new();
        private long _bytes;
        private long? _callStarted;
        private bool _endsWithGap;
        private bool _isDisposed;

        public string Topic => topic;

        public bool IsBlocked
        {
            get
            {
                lock (_gate)
                {
                    return _callStarted is { } started && owner._mailboxes.Time.GetElapsedTime(started) > MaxCallTime;
                }
            }
        }

        public void Add(ByteString? data)
        {
            lock (_gate)
            {
                if (_isDisposed || (data is null && _endsWithGap && _queue.Count > 0))
                {
                    return;
                }

                if (_bytes > BroadcastLimits.BufferBytes)
                {
                    owner.LogGap($"a subscriber to topic '{topic}' is too slow");
                    _queue.Clear();
                    _queue.Enqueue(null);
                    _bytes = GetSize(null);
                }

                _queue.Enqueue(data);
                _bytes += GetSize(data);
                _endsWithGap = data is null;
                if (_callStarted is not null)
                {
                    return;
                }

                _callStarted = owner._mailboxes.Time.GetTimestamp();
            }

            _ = owner._mailboxes.RunApplicationCodeAsync("subscriber", RunAsync);
        }

        public void Dispose()
        {
            owner.Change(topic, all => Array.FindAll(all, other => other != this));
            lock (_gate)
            {
                if (_isDisposed)
                {
                    return;
                }

                _isDisposed = true;
                _queue.Clear();
            }

            // Cancellation runs application callbacks, which must not block the node's threads.
            _ = owner._mailboxes.RunApplicationCodeAsync("subscriber", CancelAsync);
        }

        private static int GetSize(ByteString? data) => BroadcastLimits.OverheadBytes + (data?.Length ?? 0);

        private Task CancelAsync()
        {
            try
            {
                _unsubscribed.Cancel();
            }
            catch (AggregateException e)
            {
                BroadcastLog.SubscriberFailed(owner._logger, topic, e);
            }

            return Task.CompletedTask;
        }

        private async Task RunAsync()
        {
            while (TryTake(out ByteString? data))
            {
                try
                {
                    await (data is null ? onGap(_unsubscribed.Token) : onMessage(data, _unsubscribed.Token));
                }
                catch (OperationCanceledException) when (_unsubscribed.IsCancellationRequested)
                {
                    // The callback honored its token.
                }
                catch (Exception e)
                {
                    BroadcastLog.SubscriberFailed(owner._logger, topic, e);
                }
            }
        }

        private bool TryTake(out ByteString? data)
        {
            lock (_gate)
            {
                bool hasNext = _queue.TryDequeue(out data);
                _bytes = hasNext ? _bytes - GetSize(data) : 0;
                _callStarted = hasNext ? owner._mailboxes.Time.GetTimestamp() : null;
                return hasNext;
            }
        }
    }
}
