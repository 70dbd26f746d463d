// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Hosting;
using Swarm.Jobs;

namespace Load.Sweep;

/// <summary>Steps for jobs, schedules, keys and locks, on a node in this process.</summary>
internal sealed class JobSteps(IServiceProvider services, SweepTable table, Random random)
{
    public static IHost CreateHost(string directory)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton(static _ => new SemaphoreSlim(0));
        builder.Services.AddSwarmNode(node => node.StateDirectory = directory).AddJob<Note, Handler>().AddKeyedWork<Key>("key").AddLocks();
        return builder.Build();
    }

    public async Task RunAsync(int count)
    {
        IJobManager manager = services.GetRequiredService<IJobManager>();
        IJobSchedules schedules = services.GetRequiredService<IJobSchedules>();
        IKeySet<Key> keys = services.GetRequiredService<IKeySet<Key>>();
        Note[] notes = [.. Enumerable.Range(0, count).Select(_ => new Note(random.GetHexString(random.Next(20, 200), lowercase: true)))];

        await manager.PauseKindAsync("note");
        await MeasureAsync("enqueue jobs", () =>
            services.GetRequiredService<IJobClient>().EnqueueManyAsync(notes, static note => new() { Partition = note.Text[..2] })
        );
        await MeasureAsync("list jobs", () => manager.ListAsync());
        await MeasureAsync("run jobs", () => WaitAfterAsync(manager.ResumeKindAsync("note")));
        await MeasureAsync("start keys", () => WaitAfterAsync(keys.SetAsync(notes.Select(static note => note.Text))));
        await MeasureAsync("remove keys", () => WaitAfterAsync(keys.SetAsync([])));
        await EachAsync("set schedules", note => schedules.SetAsync(note.Text, "0 0 29 2 *", note));
        await MeasureAsync("list schedules", () => schedules.ListAsync());
        await EachAsync("remove schedules", note => schedules.RemoveAsync(note.Text));
        await EachAsync("take locks", async note =>
            await (await services.GetRequiredService<IClusterLocks>().AcquireAsync(note.Text)).DisposeAsync()
        );

        Task MeasureAsync(string step, Func<Task> run) => table.MeasureAsync(step, "C#", count, run);

        Task EachAsync(string step, Func<Note, Task> run) =>
            MeasureAsync(step, () =>
                Parallel.ForEachAsync(notes, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (note, _) => await run(note))
            );

        async Task WaitAfterAsync(Task change)
        {
            await change;
            for (int i = 0; i < count; i++)
            {
                await services.GetRequiredService<SemaphoreSlim>().WaitAsync();
            }
        }
    }

    internal sealed record Note(string Text);

    internal sealed class Handler(SemaphoreSlim events) : IJobHandler<Note>
    {
        public Task HandleAsync(Note job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            events.Release();
            return Task.CompletedTask;
        }
    }

    internal sealed class Key(SemaphoreSlim events) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            events.Release();
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            events.Release();
        }
    }
}
