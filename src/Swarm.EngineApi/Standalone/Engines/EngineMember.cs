// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Docker.Internal;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>Maintains the connection to one engine and tracks its containers and availability. This class is thread-safe.</summary>
internal sealed class EngineMember : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Uri _endpoint;
    private readonly StandaloneSwarmOptions _options;
    private readonly StandaloneCluster _cluster;
    private readonly TimeProvider _time;
    private readonly MonotonicClock _clock;
    private readonly ILogger _logger;
    private readonly EngineStateMachine _machine;
    private readonly EngineLink _link;
    private readonly DockerEngine _engine;
    private TaskCompletionSource _changed = NewSignal();
    private Task _loop = Task.CompletedTask;

    /// <summary>Creates a member without connecting to the engine.</summary>
    /// <exception cref="ArgumentException">The address is invalid.</exception>
    public EngineMember(
        Uri endpoint,
        StandaloneSwarmOptions options,
        StandaloneCluster cluster,
        IHttpForwarder forwarder,
        TimeProvider time,
        ILogger logger
    )
    {
        _endpoint = endpoint;
        _options = options;
        _cluster = cluster;
        _time = time;
        _logger = logger;
        _clock = new MonotonicClock(time);
        var connector = new DockerEngineConnector(
            new DockerExecutorOptions { Endpoint = endpoint, CertificateDirectory = options.CertificateDirectory }
        );
        _machine = new EngineStateMachine(options.CheckInterval, options.RetryDelay);
        _link = new EngineLink(connector, time);
        _engine = new DockerEngine(connector, forwarder, time);
        Client = new EngineClient(_link, time);
        Reader = new EngineReader(endpoint, Client, options.ResponseTimeout);
    }

    /// <summary>Gets the configured address.</summary>
    public string Address => _endpoint.OriginalString;

    /// <summary>Gets the engine that client requests are forwarded to.</summary>
    public INodeEngine Engine => _engine;

    /// <summary>Gets the client for requests that the cluster itself makes.</summary>
    public EngineClient Client { get; }

    /// <summary>Gets the reader for the engine's details and containers.</summary>
    public EngineReader Reader { get; }

    /// <summary>Gets the engine's last reported details, or null if it has never connected.</summary>
    public EngineDetails? Details { get; private set; }

    /// <summary>Gets the engine's state and last error.</summary>
    public (EngineState State, string Problem) Status
    {
        get
        {
            lock (_lock)
            {
                return (_machine.State, _machine.Problem);
            }
        }
    }

    public void Start() => _loop = FollowAsync(_stop.Token);

    /// <summary>Waits until the engine's state satisfies a condition.</summary>
    public async Task WaitAsync(Func<EngineState, bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (condition(_machine.State))
                {
                    return;
                }

                changed = _changed.Task;
            }

            await changed.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Triggers a health check after a request fails to reach the engine.</summary>
    public void Suspect() => Change(machine => machine.Suspect(_clock.Now));

    /// <summary>Forwards a client request to the engine.</summary>
    /// <param name="path">The target path, without the version prefix.</param>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public async Task ForwardAsync(EngineRequest request, string path)
    {
        string version = request.Http.GetRouteValue(EngineEndpoint.VersionPart) is string text ? $"/v{text}" : "";
        request.Http.Request.Path = version + path;
        try
        {
            await _engine.ForwardAsync(request);
        }
        catch (EngineApiException)
        {
            Suspect();
            throw;
        }
    }

    /// <summary>Sends a request on a client's behalf, using the client's API version.</summary>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public Task<EngineReply> SendAsync(EngineRequest request, HttpMethod method, string path, JsonNode? body = null) =>
        Client.SendAsync(
            new EngineCall(method, path) { Content = body is null ? null : EngineCall.CreateJson(body), Version = request.Version },
            Timeout.InfiniteTimeSpan,
            request.Aborted
        );

    /// <summary>Refreshes a container's record from the engine.</summary>
    /// <param name="reference">The container ID, or its name if the cluster isn't tracking it yet.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The container, or null if it doesn't exist.</returns>
    /// <exception cref="EngineApiException">The engine did not respond.</exception>
    public async Task<ContainerRecord?> RefreshAsync(string reference, CancellationToken cancellationToken)
    {
        ContainerRecord? container = await Reader.ReadContainerAsync(reference, cancellationToken);
        string engineId = Details!.Id;
        _cluster.Change(state =>
        {
            if (container is null)
            {
                state.RemoveContainer(engineId, reference);
            }
            else
            {
                state.SetContainer(engineId, container, _time.GetUtcNow());
            }
        });
        return container;
    }

    /// <summary>
    /// Refreshes a container's record, ignoring engine errors. Use this after a successful change, so that a failed refresh doesn't fail
    /// the request. A later event or reconnect also updates the record.
    /// </summary>
    /// <param name="reference">The container ID, or its name if the cluster isn't tracking it yet.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The container, or null if it doesn't exist or couldn't be read.</returns>
    public async Task<ContainerRecord?> TryRefreshAsync(string reference, CancellationToken cancellationToken)
    {
        try
        {
            return await RefreshAsync(reference, cancellationToken);
        }
        catch (EngineApiException)
        {
            Suspect();
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loop;
        _engine.Dispose();
        _link.Dispose();
        _stop.Dispose();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task FollowAsync(CancellationToken stop)
    {
        await Task.Yield();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await WaitForActionAsync(stop);
                await FollowConnectionAsync(stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                // Keep looping even after an unexpected response, or the engine could never reconnect.
                Fail(machine => machine.Failed(_clock.Now, e.Message));
            }
        }
    }

    private async Task WaitForActionAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            TimeSpan delay;
            Task changed;
            lock (_lock)
            {
                if (_machine.GetNext(_clock.Now, out delay) != EngineAction.Wait)
                {
                    return;
                }

                changed = _changed.Task;
            }

            try
            {
                await changed.WaitAsync(delay, _time, cancellationToken);
            }
            catch (TimeoutException)
            {
                // The action is due now.
            }
        }
    }

    // Returns only if the engine is rejected. Otherwise, throws when the connection is lost.
    private async Task FollowConnectionAsync(CancellationToken stop)
    {
        using var connection = CancellationTokenSource.CreateLinkedTokenSource(stop);
        if (await ConnectAsync(connection.Token) is not { } events)
        {
            return;
        }

        Task[] work = [FollowEventsAsync(events, connection.Token), CheckAsync(connection.Token)];
        Task ended = await Task.WhenAny(work);
        await connection.CancelAsync();
        await Task.WhenAll(work).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ended;
    }

    private async Task CheckAsync(CancellationToken connection)
    {
        while (true)
        {
            await WaitForActionAsync(connection);
            await Client.SendAsync(EngineCall.Get("/_ping"), _options.ResponseTimeout, connection);
            Change(machine => machine.Responded(_clock.Now));
        }
    }

    // Returns the event stream, or null if the engine cannot join the cluster.
    private async Task<Stream?> ConnectAsync(CancellationToken connection)
    {
        Client.Version = await _link.CheckAsync(connection);
        EngineDetails details = await Reader.ReadDetailsAsync(connection);

        // Open the event stream before listing containers, so that no change is missed.
        Stream events = await Reader.OpenEventsAsync(connection);
        try
        {
            IReadOnlyList<ContainerRecord> containers = await Reader.ReadContainersAsync(connection);
            if (_cluster.Use(state => state.Connect(Address, details, containers, _time.GetUtcNow())) is { } problem)
            {
                await events.DisposeAsync();
                Fail(machine => machine.Rejected(_clock.Now, problem));
                return null;
            }
        }
        catch
        {
            await events.DisposeAsync();
            throw;
        }

        bool isNew = Status.State != EngineState.Ready;
        Details = details;
        Change(machine => machine.Connected(_clock.Now));
        if (isNew)
        {
            EngineApiLog.EngineReady(_logger, details.Name, Address, details.Version);
        }

        return events;
    }

    private async Task FollowEventsAsync(Stream events, CancellationToken connection)
    {
        await foreach (string id in EngineReader.ReadEventsAsync(events, connection))
        {
            await RefreshAsync(id, connection);
        }
    }

    // Update the table under the same lock, so anyone who sees the engine as down also sees its containers as unavailable.
    private void Fail(Action<EngineStateMachine> fail) =>
        Change(machine =>
        {
            bool wasGone = machine.State == EngineState.Gone;
            fail(machine);
            if (!wasGone && machine.State == EngineState.Gone)
            {
                _cluster.Change(cluster => cluster.Disconnect(Address));
                EngineApiLog.EngineGone(_logger, Address, machine.Problem);
            }
        });

    // Also wakes the waiting loops, because a different action may now be due.
    private void Change(Action<EngineStateMachine> change)
    {
        lock (_lock)
        {
            change(_machine);
            _changed.TrySetResult();
            _changed = NewSignal();
        }
    }
}
