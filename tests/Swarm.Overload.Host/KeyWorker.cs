// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Overload.Host;

/// <summary>Keeps a counter in its key's checkpoint.</summary>
internal sealed class KeyWorker(KeyContext key, Recorder recorder, KnobFile knobs) : BackgroundService
{
    private const int CheckpointSeconds = 20;

    private string Resource => $"key/{key.Key}";

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        // A real worker would spend this CPU time opening a TLS connection or reading its state.
        Thread.SpinWait(knobs.Current.StartSpins);
        return base.StartAsync(cancellationToken);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A real worker would close a connection synchronously here.
        stoppingToken.Register(() => Blocker.Sleep(knobs.Current.CancelMilliseconds));
        long count = key.Checkpoint.Length == 0 ? 0 : long.Parse(key.Checkpoint, CultureInfo.InvariantCulture);
        return recorder.HoldAsync(new(Resource, key.FencingToken, count), () => CountAsync(count, stoppingToken), stoppingToken);
    }

    private async Task CountAsync(long count, CancellationToken token)
    {
        // Stagger the checkpoints across keys.
        for (int second = int.Parse(key.Key, CultureInfo.InvariantCulture); ; second++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System, token);
            if (second % CheckpointSeconds == 0)
            {
                count++;
                await SaveAsync(count, token);
            }
        }
    }

    private async Task SaveAsync(long count, CancellationToken token)
    {
        try
        {
            await key.SaveCheckpointAsync(count.ToString(CultureInfo.InvariantCulture), token);
            recorder.Write(EventKind.Checkpoint, Resource, key.FencingToken, count);
        }
        catch (SwarmException e)
        {
            recorder.Write(EventKind.Log, Resource, text: $"cannot save its checkpoint: {e.Message}");
        }
    }
}
