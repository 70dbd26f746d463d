// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Tests.Hosts;

/// <summary>Verifies the broadcast delivery guarantees by having every process publish and subscribe throughout its lifetime.</summary>
/// <param name="isBusy">Returns whether processes should currently be publishing.</param>
internal sealed class SimulatedBroadcast(SimulationLoop loop, Func<bool> isBusy)
{
    // Detecting a silent relay and replacing a stalled forwarder take about four seconds each.
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(10);

    private readonly SeededRandom _random = loop.ForkRandom();
    private readonly List<Member> _members = [];

    /// <summary>
    /// Gets a description of the first message that was duplicated, reordered or found missing by <see cref="RequireDelivered"/>.
    /// </summary>
    public string? Violation { get; private set; }

    /// <summary>Gets the recipient and time of the first gap notification, ignoring gaps caused by a slow startup.</summary>
    public string? FirstGap { get; private set; }

    private DateTimeOffset Now => loop.Now;

    private bool IsBusy => isBusy();

    public void AddTo(ISwarmBuilder node) =>
        node.AddBroadcast()
            .Services.AddHostedService(services => new Member(
                this,
                (SimulatedHost)services.GetRequiredService<IMailboxFactory>(),
                services.GetRequiredService<IClusterBroadcast>().GetTopic<News>("news")
            ));

    /// <summary>Finds a message that a running subscriber missed without being notified of a gap.</summary>
    public string? FindProblem() =>
        _members
            .Where(static receiver => receiver.Runs)
            .SelectMany(receiver => _members.Select(sender => FindProblem(receiver, sender)))
            .FirstOrDefault(static problem => problem is not null);

    /// <summary>
    /// Sets <see cref="Violation"/> unless each host has received, from each of the others, the latest message that is at least 10 seconds
    /// old, or a newer one. A gap notice does not count.
    /// </summary>
    /// <param name="hosts">Running hosts that are connected by working paths.</param>
    /// <param name="since">When those paths began to work. Earlier messages are not required.</param>
    public void RequireDelivered(IEnumerable<SimulatedMachine> hosts, DateTimeOffset since)
    {
        HashSet<SimulatedHost> processes = [.. hosts.Select(static machine => machine.Host)];
        List<Member> members = _members.FindAll(member => member.Runs && processes.Contains(member.Host));
        foreach (Member sender in members)
        {
            int due = sender.Published.FindLastIndex(time => time >= since && time >= sender.Started && Now - time >= MaxDelay);
            foreach (Member receiver in members.Where(receiver => due >= 0 && receiver.Started < sender.Published[due]))
            {
                if (!receiver.From.TryGetValue(sender.Number, out SortedSet<int>? received) || received.Max < due)
                {
                    Violation ??=
                        $"{Now:HH:mm:ss.fff} {receiver.Host.Name} has not received message {due}, which {sender.Host.Name} published at "
                        + $"{sender.Published[due]:HH:mm:ss.fff}, although a path between them works";
                }
            }
        }
    }

    private static string? FindProblem(Member receiver, Member sender)
    {
        SortedSet<int> received = receiver.From.GetValueOrDefault(sender.Number, []);
        int missed = sender.Published.Count - 1;
        while (received.Contains(missed))
        {
            missed--;
        }

        if (missed < 0 || sender.Published[missed] <= receiver.Subscribed || receiver.LastGap >= sender.Published[missed])
        {
            return null;
        }

        // If a sender is cut off and never returns, its later messages can't be detected. The gap reported when it was lost covers them.
        bool isUnknowable = !sender.Runs && (received.Count == 0 || receiver.LastGap >= sender.Published[received.Max]);
        return isUnknowable
            ? null
            : $"{receiver.Host.Name} silently missed message {missed}, which {sender.Host.Name} published at {sender.Published[missed]:HH:mm:ss.fff}";
    }

    private sealed record News(int Sender, int Number);

    private sealed class Member(SimulatedBroadcast all, SimulatedHost host, IBroadcastTopic<News> topic) : IHostedLifecycleService
    {
        // Relays retain messages for 15 seconds, and a new host's first calls may be rejected.
        private static readonly TimeSpan SlowStart = TimeSpan.FromSeconds(10);

        // A receiver detects missed messages one sender at a time and waits 4 seconds for each sender's messages to arrive.
        private static readonly TimeSpan GapDetectionTime = TimeSpan.FromSeconds(10);

        private readonly DateTimeOffset _created = all.Now;
        private DateTimeOffset _gapAllowedUntil;
        private bool _hasStopped;

        public SimulatedHost Host => host;

        public int Number { get; private set; }

        public bool Runs => !_hasStopped && !host.Crashed;

        public DateTimeOffset Subscribed { get; private set; }

        public DateTimeOffset? Started { get; private set; }

        public DateTimeOffset LastGap { get; private set; }

        public List<DateTimeOffset> Published { get; } = [];

        public Dictionary<int, SortedSet<int>> From { get; } = [];

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken)
        {
            Number = all._members.Count;
            Subscribed = all.Now;
            all._members.Add(this);
            topic.Subscribe((news, _) => OnMessageAsync(news), _ => OnGapAsync());
            host.Create("news").Post(PublishAsync);
            return Task.CompletedTask;
        }

        public Task StartedAsync(CancellationToken cancellationToken)
        {
            Started = all.Now;
            _gapAllowedUntil = all.Now - _created > SlowStart ? all.Now + GapDetectionTime : default;
            return Task.CompletedTask;
        }

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken)
        {
            if (all._members.Contains(this))
            {
                Publish();
            }

            _hasStopped = true;
            return Task.CompletedTask;
        }

        private async Task PublishAsync()
        {
            while (!_hasStopped)
            {
                for (int i = all.IsBusy || Published.Count == 0 ? all._random.Next(3) : -1; i >= 0; i--)
                {
                    Publish();
                }

                await Task.Delay(all._random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(3)), host.Time);
            }
        }

        private void Publish()
        {
            topic.Publish(new News(Number, Published.Count));
            Published.Add(all.Now);
        }

        private Task OnMessageAsync(News news)
        {
            From.TryAdd(news.Sender, []);
            SortedSet<int> numbers = From[news.Sender];
            if (numbers.Count > 0 && numbers.Max >= news.Number)
            {
                all.Violation ??= $"{all.Now:HH:mm:ss.fff} {host.Name} received {news} after message {numbers.Max}";
            }

            numbers.Add(news.Number);
            return Task.CompletedTask;
        }

        private Task OnGapAsync()
        {
            LastGap = all.Now;
            all.FirstGap ??= all.Now <= _gapAllowedUntil ? null : $"{host.Name} was notified of a gap at {all.Now:HH:mm:ss.fff}";
            return Task.CompletedTask;
        }
    }
}
