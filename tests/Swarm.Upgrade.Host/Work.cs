// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Swarm.Manager;
using Swarm.Raft.Hosting;

namespace Swarm.Upgrade.Host;

/// <summary>Records work as empty files, in a folder that all hosts and the test share.</summary>
internal sealed class Journal(string folder)
{
    public string Folder => folder;

    public void Add(string entry) => File.WriteAllText(Path.Combine(folder, $"did {entry}"), "");

    public bool Has(string entry) => File.Exists(Path.Combine(folder, $"did {entry}"));
}

internal sealed record Mail(string To);

internal sealed record Invoice(string Customer, decimal Amount, DayOfWeek Due);

internal sealed record Import;

internal sealed class Handler(Journal journal) : IJobHandler<Mail>, IJobHandler<Invoice>, IJobHandler<Import>, IJobHandler
{
    public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        if (job.To is "failed" or "retried" && !journal.Has("repair"))
        {
            throw job.To == "failed" ? new PermanentJobException("no such address") : new IOException("the server is busy");
        }

        attempt.SetResultText($"sent to {job.To}");
        journal.Add($"mail {job.To}");
        return Task.CompletedTask;
    }

    public Task HandleAsync(Invoice job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        journal.Add($"invoice {job.Customer} {job.Amount} {job.Due} {attempt.Partition} {string.Join(',', attempt.Headers.Values)}".Trim());
        return Task.CompletedTask;
    }

    // It runs for as long as its host does, and each attempt continues the count in the checkpoint.
    public async Task HandleAsync(Import job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        await attempt.SaveCheckpointAsync($"{attempt.Checkpoint}+", cancellationToken);
        journal.Add($"import {attempt.Checkpoint}+");
        await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
    }

    public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
}

internal sealed class Tenant(KeyContext key, Journal journal) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        string checkpoint = $"{key.Checkpoint}+";
        await key.SaveCheckpointAsync(checkpoint, stoppingToken);
        journal.Add($"tenant {key.Key} {checkpoint}");
        await new TaskCompletionSource().Task.WaitAsync(stoppingToken);
    }
}

internal sealed record PageSpec(string Html);

internal sealed record PageStatus(int Length);

internal sealed class Publisher : IReconciler<PageSpec, PageStatus>
{
    public static ResourceKind<PageSpec, PageStatus> Pages { get; } = new("page");

    public Task<ReconcileResult<PageStatus>> ReconcileAsync(
        CustomResource<PageSpec, PageStatus> resource,
        CancellationToken cancellationToken
    ) => Task.FromResult(new ReconcileResult<PageStatus>(new PageStatus(resource.Spec.Html.Length)));

    public Task FinalizeAsync(CustomResource<PageSpec, PageStatus> resource, CancellationToken cancellationToken) => Task.CompletedTask;
}

internal sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddJobOutbox();
}

internal sealed record Add(long Amount);

internal sealed class Counter : RaftStateMachine<Add, long>
{
    public long Value { get; private set; }

    protected override long Apply(Add command) => Value += command.Amount;

    protected override void WriteSnapshot(Stream output) => WriteJson(output, Value);

    protected override void ReadSnapshot(Stream input) => Value = ReadJson<long>(input);
}
