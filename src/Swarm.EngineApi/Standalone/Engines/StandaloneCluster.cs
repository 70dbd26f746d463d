// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>Manages the cluster's engines and sends requests to one or more of them. This class is thread-safe.</summary>
internal sealed class StandaloneCluster : IHostedService, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly EngineTable _state;
    private readonly StandaloneSwarmOptions _options;
    private bool _isDisposed;

    /// <summary>Creates the cluster without connecting to the engines.</summary>
    public StandaloneCluster(IOptions<StandaloneSwarmOptions> options, IHttpForwarder forwarder, TimeProvider time, ILoggerFactory loggers)
    {
        _options = options.Value;
        Logger = loggers.CreateLogger("Swarm.EngineApi");
        Time = time;
        _state = new EngineTable(new ContainerPlacer(_options.Placement, _options.Strategy, (ulong)time.GetUtcNow().Ticks));
        Members = [.. _options.Engines.Select(engine => new EngineMember(engine, _options, this, forwarder, time, Logger))];
    }

    /// <summary>Gets the package's logger.</summary>
    public ILogger Logger { get; }

    /// <summary>Gets the clock.</summary>
    public TimeProvider Time { get; }

    /// <summary>Gets the placement strategy for new containers.</summary>
    public PlacementStrategy Strategy => _options.Strategy;

    /// <summary>Gets all engines in the configured order.</summary>
    public IReadOnlyList<EngineMember> Members { get; }

    /// <summary>Gets the first ready engine, which handles image builds and registry requests.</summary>
    /// <exception cref="EngineApiException">No engine is ready.</exception>
    public EngineMember First => GetReady()[0];

    /// <summary>
    /// Connects to the engines and waits for each one's first attempt, so that the first client gets complete lists. An unreachable engine
    /// doesn't prevent startup.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (EngineMember member in Members)
        {
            member.Start();
        }

        Task known = Task.WhenAll(Members.Select(m => m.WaitAsync(static state => state != EngineState.Pending, cancellationToken)));
        try
        {
            await known.WaitAsync(_options.ResponseTimeout, Time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // The engine can join later.
        }
    }

    public async Task StopAsync(CancellationToken cancellationToken) => await DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
        {
            await Task.WhenAll(Members.Select(static m => m.DisposeAsync().AsTask()));
        }
    }

    /// <summary>Reads or modifies the cluster state under the lock. The function must not block.</summary>
    public T Use<T>(Func<EngineTable, T> use)
    {
        lock (_lock)
        {
            return use(_state);
        }
    }

    /// <summary>Modifies the cluster state under the lock. The action must not block.</summary>
    public void Change(Action<EngineTable> change)
    {
        lock (_lock)
        {
            change(_state);
        }
    }

    /// <summary>Gets an engine by its configured address.</summary>
    public EngineMember GetMember(string address) => Members.First(m => m.Address == address);

    /// <summary>Gets the engines that are ready.</summary>
    /// <param name="names">The engine names or IDs to include, or null or empty for all engines.</param>
    /// <exception cref="EngineApiException">No engine is ready.</exception>
    public IReadOnlyList<EngineMember> GetReady(IReadOnlyList<string>? names = null)
    {
        EngineMember[] ready = [.. Members.Where(static m => m.Status.State == EngineState.Ready)];
        if (ready.Length == 0)
        {
            IEnumerable<string> problems = Members.Select(static m => $"{m.Address}: {m.Status.Problem}");
            throw EngineApiException.Unavailable($"No Docker Engine is responding. {string.Join("; ", problems)}");
        }

        return names is not { Count: > 0 } ? ready : [.. ready.Where(m => names.Contains(m.Details!.Name) || names.Contains(m.Details.Id))];
    }

    /// <summary>Fans a client's list request out to all engines.</summary>
    /// <param name="request">The request. Its <c>node</c> filter selects the engines.</param>
    /// <param name="path">The path, without the version prefix.</param>
    /// <returns>The responses from the engines that succeeded.</returns>
    /// <exception cref="EngineApiException">All engines returned an error.</exception>
    public async Task<IReadOnlyList<EngineResult>> GetAllAsync(EngineRequest request, string path)
    {
        (IReadOnlyList<string> names, QueryString query, _) = NodeFilter.Split(request.Http.Request.Query);
        IReadOnlyList<EngineMember> members = GetReady(names);
        return members.Count == 0 ? [] : await SendAllAsync(request, members, EngineCall.Get(path + query), _options.ResponseTimeout);
    }

    /// <summary>Sends a request to several engines concurrently.</summary>
    /// <param name="request">The client request.</param>
    /// <param name="members">The target engines. Must not be empty.</param>
    /// <param name="call">The request to send to each engine.</param>
    /// <param name="limit">The timeout.</param>
    /// <returns>The successful responses with a JSON body.</returns>
    /// <exception cref="EngineApiException">All engines failed. The first error is passed on to the client.</exception>
    public static async Task<IReadOnlyList<EngineResult>> SendAllAsync(
        EngineRequest request,
        IReadOnlyList<EngineMember> members,
        EngineCall call,
        TimeSpan limit
    )
    {
        (EngineResult? Result, EngineApiException? Error)[] all = await Task.WhenAll(
            members.Select(member => SendAsync(request, member, call, limit))
        );
        EngineResult[] results = [.. all.Select(static a => a.Result).OfType<EngineResult>()];
        return results.Length > 0 ? results : throw all[0].Error!;
    }

    /// <summary>Finds all engines that have an object.</summary>
    /// <param name="request">The client request.</param>
    /// <param name="path">The object's path, without the version prefix.</param>
    /// <returns>The response from each engine that has the object.</returns>
    public async Task<IReadOnlyList<EngineResult>> FindAllAsync(EngineRequest request, string path)
    {
        (EngineResult? Result, EngineApiException?)[] all = await Task.WhenAll(
            GetReady().Select(member => SendAsync(request, member, EngineCall.Get(path), _options.ResponseTimeout))
        );
        return [.. all.Select(static a => a.Result).OfType<EngineResult>()];
    }

    /// <summary>Finds the first engine to report having an object, without waiting for the others.</summary>
    /// <param name="request">The client request.</param>
    /// <param name="path">The object's path, without the version prefix.</param>
    /// <returns>The engine, or null if none has the object.</returns>
    public async Task<EngineMember?> FindFirstAsync(EngineRequest request, string path)
    {
        var searches = GetReady().Select(member => SendAsync(request, member, EngineCall.Get(path), _options.ResponseTimeout)).ToArray();
        await foreach (Task<(EngineResult? Result, EngineApiException?)> search in Task.WhenEach(searches))
        {
            if ((await search).Result is { } found)
            {
                return found.Member;
            }
        }

        return null;
    }

    /// <summary>Gets the status of every engine.</summary>
    public IReadOnlyList<EngineStatus> Describe() =>
        [
            .. Members.Select(member =>
            {
                (EngineState state, string problem) = member.Status;
                return Use(cluster =>
                {
                    KnownEngine? engine = cluster.Engines.FirstOrDefault(e => e.Address == member.Address);
                    return new EngineStatus(
                        member.Address,
                        state,
                        problem,
                        engine?.Details,
                        [.. engine?.Containers.Values.Select(static c => c.State) ?? []],
                        engine is null ? (0, 0) : cluster.GetReserved(engine.Details.Id)
                    );
                });
            }),
        ];

    private static async Task<(EngineResult? Result, EngineApiException? Error)> SendAsync(
        EngineRequest request,
        EngineMember member,
        EngineCall call,
        TimeSpan limit
    )
    {
        EngineReply reply;
        try
        {
            reply = await member.Client.SendAsync(call with { Version = request.Version }, limit, request.Aborted);
        }
        catch (EngineApiException e)
        {
            member.Suspect();
            return (null, e);
        }

        return reply.IsSuccess && JsonFields.Parse(reply.Body.Span) is { } json
            ? (new EngineResult(member, member.Details!, json), null)
            : (null, reply.CreateError());
    }
}

/// <summary>One engine's successful response to a fan-out request.</summary>
/// <param name="Engine">The details reported by the engine.</param>
/// <param name="Json">The body.</param>
internal sealed record EngineResult(EngineMember Member, EngineDetails Engine, JsonNode Json);

/// <summary>An engine's status, as shown by <c>docker info</c>.</summary>
/// <param name="Address">The configured address.</param>
/// <param name="Problem">The last error, or an empty string if there is none.</param>
/// <param name="Details">The details reported by the engine, or null if it has never connected.</param>
/// <param name="Containers">The states of its containers, for example <c>running</c>.</param>
/// <param name="Reserved">The resources reserved by its containers.</param>
internal sealed record EngineStatus(
    string Address,
    EngineState State,
    string Problem,
    EngineDetails? Details,
    IReadOnlyList<string> Containers,
    (long NanoCpus, long MemoryBytes) Reserved
);
