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

/// <summary>The engines of the cluster. Sends requests to one, several or all of them. Thread-safe.</summary>
internal sealed class StandaloneCluster : IHostedService, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly EngineTable _state;
    private readonly StandaloneSwarmOptions _options;
    private bool _isDisposed;

    /// <summary>Creates the cluster. Does not connect to the engines yet.</summary>
    public StandaloneCluster(IOptions<StandaloneSwarmOptions> options, IHttpForwarder forwarder, TimeProvider time, ILoggerFactory loggers)
    {
        _options = options.Value;
        Logger = loggers.CreateLogger("Swarm.EngineApi");
        Time = time;
        _state = new EngineTable(new ContainerPlacer(_options.Placement, _options.Strategy, (ulong)time.GetUtcNow().Ticks));
        Members = [.. _options.Engines.Select(engine => new EngineMember(engine, _options, this, forwarder, time, Logger))];
    }

    /// <summary>Gets the logger of this package.</summary>
    public ILogger Logger { get; }

    /// <summary>Gets the clock.</summary>
    public TimeProvider Time { get; }

    /// <summary>Gets the strategy for new containers.</summary>
    public PlacementStrategy Strategy => _options.Strategy;

    /// <summary>Gets all engines, in the order of the options.</summary>
    public IReadOnlyList<EngineMember> Members { get; }

    /// <summary>Gets the first engine that is ready. It builds images, and connects to registries.</summary>
    /// <exception cref="EngineApiException">No engine is ready.</exception>
    public EngineMember First => GetReady()[0];

    /// <summary>
    /// Connects to the engines. Waits for the first attempt of each engine, so that the first client gets complete lists. An engine that
    /// does not respond does not prevent the start.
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

    /// <summary>Reads or changes the state of the cluster. The function must return immediately.</summary>
    public T Use<T>(Func<EngineTable, T> use)
    {
        lock (_lock)
        {
            return use(_state);
        }
    }

    /// <summary>Changes the state of the cluster. The action must return immediately.</summary>
    public void Change(Action<EngineTable> change)
    {
        lock (_lock)
        {
            change(_state);
        }
    }

    /// <summary>Gets the engine with an address from the options.</summary>
    public EngineMember GetMember(string address) => Members.First(m => m.Address == address);

    /// <summary>Gets the engines that are ready.</summary>
    /// <param name="names">The names or ids of the engines. None means all.</param>
    /// <exception cref="EngineApiException">No engine is ready.</exception>
    public IReadOnlyList<EngineMember> GetReady(IReadOnlyList<string>? names = null)
    {
        EngineMember[] ready = [.. Members.Where(static m => m.Status.State == EngineState.Ready)];
        if (ready.Length == 0)
        {
            IEnumerable<string> problems = Members.Select(static m => $"{m.Address}: {m.Status.Problem}");
            throw EngineApiException.Unavailable($"No Docker Engine responds. {string.Join("; ", problems)}");
        }

        return names is not { Count: > 0 } ? ready : [.. ready.Where(m => names.Contains(m.Details!.Name) || names.Contains(m.Details.Id))];
    }

    /// <summary>Sends a list request of a client to all engines.</summary>
    /// <param name="request">The request. The filter <c>node</c> selects the engines.</param>
    /// <param name="path">The path without a version.</param>
    /// <returns>The responses. Engines that fail are missing.</returns>
    /// <exception cref="EngineApiException">All engines returned an error.</exception>
    public async Task<IReadOnlyList<EngineResult>> GetAllAsync(EngineRequest request, string path)
    {
        (IReadOnlyList<string> names, QueryString query, _) = NodeFilter.Split(request.Http.Request.Query);
        IReadOnlyList<EngineMember> members = GetReady(names);
        return members.Count == 0 ? [] : await SendAllAsync(request, members, EngineCall.Get(path + query), _options.ResponseTimeout);
    }

    /// <summary>Sends a request to several engines at the same time.</summary>
    /// <param name="request">The request of the client.</param>
    /// <param name="members">The engines. At least one.</param>
    /// <param name="call">The request to the engines.</param>
    /// <param name="limit">The timeout.</param>
    /// <returns>The successful responses with a JSON body.</returns>
    /// <exception cref="EngineApiException">All engines returned an error. The client gets the first one.</exception>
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
    /// <param name="request">The request of the client.</param>
    /// <param name="path">The path of the object without a version.</param>
    /// <returns>The descriptions of the object.</returns>
    public async Task<IReadOnlyList<EngineResult>> FindAllAsync(EngineRequest request, string path)
    {
        (EngineResult? Result, EngineApiException?)[] all = await Task.WhenAll(
            GetReady().Select(member => SendAsync(request, member, EngineCall.Get(path), _options.ResponseTimeout))
        );
        return [.. all.Select(static a => a.Result).OfType<EngineResult>()];
    }

    /// <summary>Finds one engine that has an object. Does not wait for slower engines.</summary>
    /// <param name="request">The request of the client.</param>
    /// <param name="path">The path of the object without a version.</param>
    /// <returns>The engine. Null if no engine has the object.</returns>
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

    /// <summary>Gets the states of all engines.</summary>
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

/// <summary>The successful response of one of several engines.</summary>
/// <param name="Engine">What the engine reported about itself.</param>
/// <param name="Json">The body.</param>
internal sealed record EngineResult(EngineMember Member, EngineDetails Engine, JsonNode Json);

/// <summary>The state of an engine for <c>docker info</c>.</summary>
/// <param name="Address">The address from the options.</param>
/// <param name="Problem">The last problem. Empty if there is none.</param>
/// <param name="Details">What the engine reported about itself. Null if it has never responded.</param>
/// <param name="Containers">The states of its containers, for example <c>running</c>.</param>
/// <param name="Reserved">The resources that its containers reserve.</param>
internal sealed record EngineStatus(
    string Address,
    EngineState State,
    string Problem,
    EngineDetails? Details,
    IReadOnlyList<string> Containers,
    (long NanoCpus, long MemoryBytes) Reserved
);
