// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting;

namespace Swarm.Overload.Host;

/// <summary>Publishes this host's number, and records which hosts it hears from.</summary>
internal sealed class Broadcaster(IClusterBroadcast broadcast, Recorder recorder, KnobFile knobs) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        IBroadcastTopic<int> topic = broadcast.GetTopic<int>("hosts");
        using IDisposable subscription = topic.Subscribe((sender, _) => RecordAsync(sender), static _ => Task.CompletedTask);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            if (knobs.Current.IsBroadcasting)
            {
                topic.Publish(recorder.Host);
            }
        }
    }

    private Task RecordAsync(int sender)
    {
        recorder.Write(EventKind.Received, number: sender);
        return Task.CompletedTask;
    }
}
