// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager.Tests.Backup;

/// <summary>A store without controllers, with its backup service.</summary>
internal sealed class BackupWorld : IAsyncDisposable
{
    private static readonly FaultyProposerOptions Faulty = new()
    {
        FaultyTerms = 4,
        MaxProposalsPerFaultyTerm = 6,
        MaxDelay = TimeSpan.FromMilliseconds(1),
    };

    private readonly IProposer _proposer;

    private BackupWorld(BackupOptions? options, ulong? faults, DateTimeOffset? at)
    {
        TimeProvider clock = at is { } time ? new Microsoft.Extensions.Time.Testing.FakeTimeProvider(time) : TimeProvider.System;
        var mailbox = new ThreadPoolMailboxFactory(clock).Create("store");
        _proposer = faults is { } seed ? new FaultyProposer(mailbox, seed, Faulty) : new LocalProposer(mailbox);
        Writer = new StoreWriter(new StoreWriterOptions { DetectMutation = true, VerifyEntries = true }, _proposer, [], mailbox, seed: 1);
        Service = new BackupService(Writer, TimeProvider.System, "test 1.0", options: options);
    }

    public StoreWriter Writer { get; }

    public BackupService Service { get; }

    public StoreView State => Writer.Committed;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static async Task<BackupWorld> StartAsync(
        Cluster cluster,
        IEnumerable<IStoreObject> objects,
        BackupOptions? options = null,
        ulong? faults = null,
        DateTimeOffset? at = null
    )
    {
        var world = new BackupWorld(options, faults, at);
        world.Writer.Start();
        while (true)
        {
            try
            {
                await world.Writer.SubmitAsync(
                    "fill",
                    tx =>
                    {
                        if (!tx.All<Cluster>().Any())
                        {
                            RandomStore.Fill(tx, cluster, objects);
                        }
                    },
                    Cancellation
                );
                return world;
            }
            catch (SwarmException e) when (e.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown)
            {
                await world.WaitForLeadershipAsync();
            }
        }
    }

    public static TestCallContext NewCall()
    {
        var call = new TestCallContext(Cancellation);
        call.SetCaller(new CallerIdentity(CallerRole.Manager, IsLocal: true));
        return call;
    }

    /// <summary>Waits until the writer accepts commands.</summary>
    public async Task WaitForLeadershipAsync()
    {
        var leads = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void OnChanged(object? sender, LeadershipChangedEventArgs e)
        {
            if (e.IsLeading)
            {
                leads.TrySetResult();
            }
        }

        Writer.LeadershipChanged += OnChanged;
        if (Writer.IsLeading)
        {
            leads.TrySetResult();
        }

        await leads.Task.WaitAsync(Cancellation);
        Writer.LeadershipChanged -= OnChanged;
    }

    public async Task<List<BackupPart>> SaveAsync()
    {
        var parts = new PartList();
        await Service.Save(new SaveRequest(), parts, NewCall());
        return parts.Parts;
    }

    public Task<RestoreResponse> RestoreAsync(IEnumerable<BackupPart> parts, bool merge = false) =>
        SendAsync([
            new RestoreRequest { Settings = new RestoreSettings { Merge = merge } },
            .. parts.Select(static p => new RestoreRequest { Part = p }),
        ]);

    public Task<RestoreResponse> SendAsync(IReadOnlyList<RestoreRequest> requests) => Service.Restore(new RequestList(requests), NewCall());

    public async ValueTask DisposeAsync()
    {
        await Writer.DisposeAsync();
        (_proposer as IDisposable)?.Dispose();
    }

    private sealed class PartList : IServerStreamWriter<BackupPart>
    {
        public List<BackupPart> Parts { get; } = [];

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(BackupPart message)
        {
            Parts.Add(message.Clone());
            return Task.CompletedTask;
        }
    }

    private sealed class RequestList(IReadOnlyList<RestoreRequest> requests) : IAsyncStreamReader<RestoreRequest>
    {
        private int _at = -1;

        public RestoreRequest Current => requests[_at].Clone();

        public Task<bool> MoveNext(CancellationToken cancellationToken) => Task.FromResult(++_at < requests.Count);
    }
}
