// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Overload.Host;

/// <summary>
/// Enqueues 20 jobs per second, even while earlier calls are pending. Two groups get their next job only after an acknowledgment.
/// </summary>
internal sealed class Producer(IJobClient jobs, Recorder recorder, KnobFile knobs) : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly string _process = Guid.NewGuid().ToString("N")[..8];
    private int _lastId;

    /// <summary>Enqueues a job, retrying until the cluster acknowledges it.</summary>
    public async Task EnqueueAsync<TRequest>(string kind, TRequest request, string? group, CancellationToken token)
    {
        var options = new EnqueueOptions { UniqueKey = NextId(), Group = group };
        while (!await TryEnqueueAsync($"{kind}/{options.UniqueKey}", request, options))
        {
            await Task.Delay(Pause, TimeProvider.System, token);
        }
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(
            ProduceAsync(stoppingToken),
            FillGroupAsync($"{_process}-a", stoppingToken),
            FillGroupAsync($"{_process}-b", stoppingToken)
        );

    private async Task ProduceAsync(CancellationToken token)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (await timer.WaitForNextTickAsync(token))
        {
            if (knobs.Current.IsProducing)
            {
                string call = NextId();
                var options = new EnqueueOptions { UniqueKey = knobs.Current.OmitsIds ? null : call };
                _ = TryEnqueueAsync($"quick/{call}", new QuickJob("", 0, call), options);
            }
        }
    }

    private async Task FillGroupAsync(string group, CancellationToken token)
    {
        for (int position = 1; ; position++)
        {
            await Task.Delay(Pause, TimeProvider.System, token);
            if (knobs.Current.IsProducing)
            {
                await EnqueueAsync("quick", new QuickJob(group, position, Padding: new('x', knobs.Current.PaddingBytes)), group, token);
            }
        }
    }

    private async Task<bool> TryEnqueueAsync<TRequest>(string resource, TRequest request, EnqueueOptions options)
    {
        try
        {
            await jobs.EnqueueAsync(request, options);
            recorder.Write(EventKind.Enqueued, resource);
            return true;
        }
        catch (SwarmException e)
        {
            recorder.Write(EventKind.Log, resource, text: $"is not enqueued: {e.Message}");
            return false;
        }
    }

    private string NextId() => $"{_process}-{Interlocked.Increment(ref _lastId)}";
}
