// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Creates, finds and removes sandboxes and warm pools. IDs are case-sensitive and always match exactly. Thread-safe.</summary>
public class SandboxOperations
{
    private const string Unsupported = "the leader does not support runs or sandboxes";

    private const string CreateMethod = "/swarm.ext.v1.Sandboxes/CreateSandbox";

    private readonly ApiCalls _calls;
    private readonly SwarmClient _client;
    private int _created;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected SandboxOperations()
        : this(TestDoubles.Calls, new SwarmClient(TestDoubles.Invoker)) { }

    internal SandboxOperations(ApiCalls calls, SwarmClient client)
    {
        _calls = calls;
        _client = client;
    }

    /// <summary>Gets or creates the sandbox with the specified ID, and waits until it is ready.</summary>
    /// <remarks>A suspended sandbox is resumed. One whose program has exited stays, so that you can read its logs.</remarks>
    /// <param name="id">From 1 to 256 characters, without control characters.</param>
    /// <param name="sandbox">What to run. An existing sandbox keeps its own labels and lifetime.</param>
    /// <param name="cancellationToken">Cancels the wait. The sandbox remains until it expires.</param>
    /// <returns>The ready sandbox.</returns>
    /// <exception cref="SandboxStoppedException">
    /// The sandbox exited, was lost or failed to start. If it failed to start or was lost before it was ready, the next call tries again.
    /// </exception>
    /// <exception cref="SwarmException">The spec is invalid, or the ID is in use with a different spec (AlreadyExists).</exception>
    public virtual async Task<Sandbox> GetOrCreateAsync(string id, SandboxBuilder sandbox, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return ToHandle(await OpenAsync(await CreateRequestAsync(id, sandbox, cancellationToken), sandbox.Inputs, cancellationToken));
    }

    /// <summary>Creates a sandbox with a new ID, and waits until it is ready. Use it with <c>await using</c>.</summary>
    /// <param name="sandbox">What to run.</param>
    /// <param name="cancellationToken">Cancels the wait, and removes the sandbox.</param>
    /// <exception cref="SandboxStoppedException">The sandbox failed to start.</exception>
    public virtual async Task<TemporarySandbox> CreateAsync(SandboxBuilder sandbox, CancellationToken cancellationToken = default)
    {
        CreateSandboxRequest request = await CreateRequestAsync(IIdGenerator.Default.NewId(), sandbox, cancellationToken);
        return new TemporarySandbox(_client, await OpenAsync(request, sandbox.Inputs, cancellationToken, isTemporary: true));
    }

    /// <summary>
    /// Gets the sandbox with the specified ID, claiming it from a warm pool if necessary. An empty pool causes a cold start.
    /// </summary>
    /// <param name="pool">The pool's name.</param>
    /// <param name="id">From 1 to 256 characters, without control characters.</param>
    /// <param name="options">Labels and variables to add.</param>
    /// <param name="cancellationToken">Cancels the wait. The sandbox remains until it expires.</param>
    /// <returns>The ready sandbox, which no other ID has used.</returns>
    /// <exception cref="SandboxStoppedException">
    /// The sandbox exited, was lost or failed to start. If it failed to start or was lost before it was ready, the next call tries again.
    /// </exception>
    /// <exception cref="SwarmException">There is no such pool (NotFound), or the ID is in use elsewhere (AlreadyExists).</exception>
    public virtual async Task<Sandbox> ClaimAsync(
        string pool,
        string id,
        ClaimOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        options ??= new ClaimOptions();
        var request = new CreateSandboxRequest
        {
            Id = id,
            Pool = pool,
            Labels = { options.Labels },
            Variables = { Sandbox.ToVariables(options.Environment) },
        };
        return ToHandle(await OpenAsync(request, SandboxInput.None, cancellationToken));
    }

    /// <summary>Takes over a workspace whose container is still on a node's engine, after its node or its cluster was lost.</summary>
    /// <remarks>
    /// The workspace is suspended, and has all of its files. The IDs and results of its earlier commands are gone. Earlier handles throw
    /// <see cref="SandboxStoppedException"/>. The container keeps its proxy variables, and a spec with another egress policy is rejected.
    /// If the cluster was lost too, pass the name of a container that came from a pool or from an earlier version.
    /// </remarks>
    /// <param name="id">The workspace's ID. It must be unused, or belong to a workspace that is lost or whose node is down.</param>
    /// <param name="sandbox">What the workspace was created with. Its container keeps its image, mounts and limits.</param>
    /// <param name="container">The container's name. Default: the container that was created for this ID.</param>
    /// <param name="cancellationToken">Cancels the call. The adoption may still be committed.</param>
    /// <returns>The workspace.</returns>
    /// <exception cref="SwarmException">
    /// No node reports such a container (NotFound), the ID is in use (AlreadyExists), or several containers match or the network settings
    /// differ (FailedPrecondition).
    /// </exception>
    public virtual async Task<Sandbox> AdoptAsync(
        string id,
        SandboxBuilder sandbox,
        string? container = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        var request = new AdoptSandboxRequest
        {
            Id = id,
            Spec = (await CreateRequestAsync(id, sandbox, cancellationToken)).Spec,
            Container = container ?? "",
        };
        SandboxInfo info = await CallAsync(_calls.Sandboxes.AdoptSandboxAsync(request, cancellationToken: cancellationToken));
        return ToHandle(new SandboxSession(_calls, info));
    }

    /// <summary>Finds a sandbox or a run in any state. This does not count as activity.</summary>
    /// <param name="id">The exact ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The sandbox, or null if there is none.</returns>
    public virtual async Task<Sandbox?> FindAsync(string id, CancellationToken cancellationToken = default) =>
        await FindSessionAsync(id, cancellationToken) is { } session ? ToHandle(session) : null;

    /// <summary>Lists sandboxes in any state, except for unclaimed pool instances. This does not count as activity.</summary>
    /// <param name="options">The filters. Default: all sandboxes, and no runs.</param>
    /// <param name="cancellationToken">Stops the listing.</param>
    /// <returns>The sandboxes, in no particular order.</returns>
    public virtual async IAsyncEnumerable<Sandbox> ListAsync(
        SandboxListOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        options ??= new SandboxListOptions();
        string token = "";
        do
        {
            var request = new ListSandboxesRequest
            {
                Labels = { options.Labels },
                IncludeRuns = options.IncludeRuns,
                PageToken = token,
            };
            ListSandboxesResponse page = await CallAsync(
                _calls.Sandboxes.ListSandboxesAsync(request, cancellationToken: cancellationToken)
            );
            foreach (SandboxInfo info in page.Sandboxes)
            {
                yield return ToHandle(new SandboxSession(_calls, info));
            }

            token = page.NextPageToken;
        } while (token.Length > 0);
    }

    /// <summary>Measures workspaces on their nodes. Nothing is resumed.</summary>
    /// <param name="id">Only the workspace with this ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The workspaces, by ID.</returns>
    public virtual async Task<IReadOnlyList<DiskUsage>> MeasureAsync(string? id = null, CancellationToken cancellationToken = default) =>
        await new SnapshotCalls(_calls).MeasureAsync(new() { SandboxId = id ?? "" }, cancellationToken).ToListAsync(cancellationToken);

    /// <summary>Kills a sandbox or a run, deletes its files and frees its ID.</summary>
    /// <param name="id">The exact ID.</param>
    /// <param name="cancellationToken">Cancels the call. The removal may still be committed.</param>
    /// <returns>Whether the sandbox or run existed. The node cleans up in the background.</returns>
    public virtual async Task<bool> RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        (await CallAsync(_calls.Sandboxes.RemoveSandboxAsync(new() { Id = id }, cancellationToken: cancellationToken))).Existed;

    /// <summary>Creates or updates a warm pool, which fills in the background. Claimed sandboxes are never affected.</summary>
    /// <remarks>
    /// Unclaimed instances are replaced if the spec has changed, or if a node now has another image under its name. Nothing else checks the
    /// image, so call this method again after you rebuild it. A node's first pull can count as a changed image. If instances fail to start,
    /// the pool backs off for up to a minute.
    /// </remarks>
    /// <param name="name">From 1 to 256 characters, without control characters.</param>
    /// <param name="sandbox">What each instance runs. It cannot have input files.</param>
    /// <param name="size">How many unclaimed instances to keep, from 0 to 10,000.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <returns>The pool's status.</returns>
    public virtual async Task<SandboxPool> SetPoolAsync(
        string name,
        SandboxBuilder sandbox,
        int size,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(size);
        ArgumentNullException.ThrowIfNull(sandbox);
        SandboxSpec spec = await ResolveAsync(sandbox.Build(), cancellationToken);
        var request = new SetSandboxPoolRequest
        {
            Name = name,
            Spec = spec,
            Size = (uint)size,
            ImageVersion = spec.Task.Container is { } container ? await GetImageVersionAsync(container.Image, cancellationToken) : "",
        };
        return ToPool(await CallAsync(_calls.Sandboxes.SetPoolAsync(request, cancellationToken: cancellationToken)));
    }

    /// <summary>Lists the warm pools, with their ready instances and any startup problem.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The pools, by name.</returns>
    public virtual async Task<IReadOnlyList<SandboxPool>> ListPoolsAsync(CancellationToken cancellationToken = default) =>
        [.. (await CallAsync(_calls.Sandboxes.ListPoolsAsync(new(), cancellationToken: cancellationToken))).Pools.Select(ToPool)];

    /// <summary>Removes a warm pool and its unclaimed instances.</summary>
    /// <param name="name">The pool's name.</param>
    /// <param name="cancellationToken">Cancels the call. The removal may still be committed.</param>
    /// <returns>Whether the pool existed.</returns>
    public virtual async Task<bool> RemovePoolAsync(string name, CancellationToken cancellationToken = default) =>
        (await CallAsync(_calls.Sandboxes.RemovePoolAsync(new() { Name = name }, cancellationToken: cancellationToken))).Existed;

    internal TimeProvider Time => _calls.Time;

    internal SwarmException? RejectIfOverloaded() => _calls.RejectIfOverloaded(CreateMethod);

    internal async Task<SandboxSession?> FindSessionAsync(string id, CancellationToken cancellationToken)
    {
        try
        {
            var request = new GetSandboxRequest { Sandbox = new() { Id = id } };
            return new SandboxSession(
                _calls,
                await CallAsync(_calls.Sandboxes.GetSandboxAsync(request, cancellationToken: cancellationToken))
            );
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return null;
        }
    }

    internal async Task<SandboxSpec> ResolveAsync(SandboxSpec spec, CancellationToken cancellationToken)
    {
        spec.Task = (await new ReferenceResolver(_calls).ResolveAsync(new ServiceSpec { Task = spec.Task }, cancellationToken)).Task;
        return spec;
    }

    /// <summary>Creates a run or sandbox. After cancellation, it still waits briefly for the response.</summary>
    internal async Task<SandboxSession> CreateAnywayAsync(CreateSandboxRequest request, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var delayed = new CancellationTokenSource(Timeout.InfiniteTimeSpan, _calls.Time);
        using CancellationTokenRegistration registration = cancellationToken.Register(() =>
            delayed.CancelAfter(SandboxSession.BestEffortTimeout)
        );
        return await CreateAsync(request, delayed.Token);
    }

    private static Task<T> CallAsync<T>(Grpc.Core.AsyncUnaryCall<T> call) => ApiCalls.CallAsync(call, Unsupported);

    private static SandboxPool ToPool(SandboxPoolInfo pool) => new(pool.Name, pool.Image, (int)pool.Size, (int)pool.Ready, pool.Message);

    private async Task<CreateSandboxRequest> CreateRequestAsync(string id, SandboxBuilder sandbox, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(sandbox);
        if (sandbox.Snapshot is { } snapshot)
        {
            return new CreateSandboxRequest
            {
                Id = id,
                SnapshotId = snapshot.Id,
                OmitsVolumes = snapshot.OmitsVolumes,
                Labels = { sandbox.BuildFork() },
            };
        }

        SandboxSpec spec = await ResolveAsync(sandbox.Build(), cancellationToken);
        spec.InputHash = await sandbox.Inputs.HashAsync(cancellationToken);
        return new CreateSandboxRequest { Id = id, Spec = spec };
    }

    // A node that doesn't answer in time can only cause an unnecessary refill.
    private async Task<string> GetImageVersionAsync(string image, CancellationToken cancellationToken)
    {
        var ids = new SortedSet<string>(StringComparer.Ordinal);
        var idsOnNodes = new SortedSet<string>(StringComparer.Ordinal);
        using var timeout = new CancellationTokenSource(SandboxSession.BestEffortTimeout, _calls.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await foreach (NodeImagesResult node in _client.Images.ListAsync(image, nodeIds: null, either.Token))
            {
                ids.UnionWith(node.Images.Select(static found => found.Id));
                idsOnNodes.UnionWith(node.Images.Select(found => $"{node.NodeId} {found.Id}"));
            }
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            Activity.Current?.AddException(e);
        }

        // If nodes have different images, a rebuild can leave the set of IDs unchanged. If they agree, a new node must not cause a refill.
        string version = string.Concat(ids.Count > 1 ? idsOnNodes : ids);
        return ids.Count == 0 ? "" : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(version)));
    }

    private Task<SandboxSession> OpenAsync(
        CreateSandboxRequest request,
        SandboxInput input,
        CancellationToken cancellationToken,
        bool isTemporary = false
    )
    {
        return SandboxTelemetry.MeasureAsync(
            request.HasPool ? SandboxTelemetry.Claim : SandboxTelemetry.Create,
            _calls.Time,
            OpenCoreAsync
        );

        async Task<SandboxSession> OpenCoreAsync(Activity? span)
        {
            for (bool mayRetry = !isTemporary; ; mayRetry = false)
            {
                SandboxSession session = isTemporary
                    ? await CreateAnywayAsync(request, cancellationToken)
                    : await CreateAsync(request, cancellationToken);
                span?.SetTag(SandboxTelemetry.TaskIdTag, session.Info.TaskId);
                bool hadEnded = session.Info.Exit is not null;
                try
                {
                    if (input.Sources.Count > 0)
                    {
                        await session.StartAsync(input, progress: null, cancellationToken);
                    }

                    await session.WaitUntilReadyAsync(cancellationToken);
                    return session;
                }
                catch (Exception e) when (isTemporary || (e is SandboxStoppedException && session.HasNeverStarted))
                {
                    // The sandbox was never used, so it is safe to remove, which frees its ID.
                    await session.BestEffortAsync(session.RemoveAsync);

                    // A start that failed just now would only fail again, unlike an earlier caller's or one that was interrupted.
                    bool hasJustFailed = !hadEnded && e is SandboxStoppedException { Outcome: RunOutcome.FailedToStart };
                    if (!mayRetry || hasJustFailed)
                    {
                        throw;
                    }
                }
            }
        }
    }

    private async Task<SandboxSession> CreateAsync(CreateSandboxRequest request, CancellationToken cancellationToken)
    {
        while (true)
        {
            int created = Volatile.Read(ref _created);
            long started = _calls.Time.GetTimestamp();
            try
            {
                SandboxInfo info = await CallAsync(_calls.Sandboxes.CreateSandboxAsync(request, cancellationToken: cancellationToken));
                Interlocked.Increment(ref _created);
                return new SandboxSession(_calls, info);
            }
            catch (SwarmException e) when (e.Reason == LoadShedding.Reason)
            {
                // A large batch of runs can take minutes to start, so keep waiting for as long as it makes progress.
                bool hasWaited = _calls.Time.GetElapsedTime(started) >= CallRetry.MaxWait / 2;
                if (!hasWaited || created == Volatile.Read(ref _created))
                {
                    throw;
                }
            }
        }
    }

    private Sandbox ToHandle(SandboxSession session) => new(_client, session);
}
