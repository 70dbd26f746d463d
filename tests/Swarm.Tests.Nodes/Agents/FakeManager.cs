// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Tests.Agents;

/// <summary>A test-controlled dispatcher and log broker that handles an agent's calls directly, without a network.</summary>
internal sealed class FakeManager(string address) : CallInvoker
{
    private int _ids;

    internal string Address => address;

    /// <summary>True if calls reach the manager.</summary>
    internal bool IsUp { get; set; } = true;

    /// <summary>True if new sessions receive their first message.</summary>
    internal bool RespondsToSessions { get; set; } = true;

    /// <summary>True if the manager acknowledges heartbeats.</summary>
    internal bool AcknowledgesHeartbeats { get; set; } = true;

    internal bool HasLogBroker { get; set; } = true;

    /// <summary>The first message of a session.</summary>
    internal SessionMessage Greeting { get; set; } = new() { Node = new Node { Id = "node-1" } };

    /// <summary>Supplies the first message for a new assignment stream, or null to send nothing yet.</summary>
    internal Func<AssignmentsMessage?> Assigned { get; set; } = static () => null;

    /// <summary>Returns the error to reject a status report with, or null to accept it.</summary>
    internal Func<UpdateTaskStatusRequest, Status?> ReportFailure { get; set; } = static _ => null;

    /// <summary>The features to advertise, or null to simulate a manager without the capabilities RPC.</summary>
    internal string[]? Features { get; set; }

    /// <summary>If set, capabilities responses are held until this completes.</summary>
    internal TaskCompletionSource? FeaturesGate { get; set; }

    /// <summary>The error to reject shutdown announcements with, or null to accept them.</summary>
    internal Status? AnnouncementFailure { get; set; }

    /// <summary>The shutdown announcement that the manager received.</summary>
    internal Api.Ext.AnnounceRequest? Announcement { get; private set; }

    internal List<FakeSession> Sessions { get; } = [];

    internal FakeSession Session => Sessions[^1];

    /// <summary>The names of all calls, in order.</summary>
    internal List<string> Calls { get; } = [];

    /// <summary>The volumes that the node has reported as released, in order.</summary>
    internal List<string> ReleasedVolumes { get; } = [];

    /// <summary>The log messages that were published, by subscription.</summary>
    internal Dictionary<string, List<PublishLogsMessage>> Published { get; } = [];

    /// <summary>The subscriptions whose stream was completed.</summary>
    internal HashSet<string> Completed { get; } = [];

    /// <summary>The stream of autoscaled services, or null if it isn't open yet or <see cref="HasRequests"/> is false.</summary>
    internal FakeStream<Api.Ext.ScaledServices>? Scaling { get; private set; }

    /// <summary>Whether the manager supports task streams and autoscaling.</summary>
    internal bool HasRequests { get; set; }

    /// <summary>The stream on which the node listens for clients, or null if it isn't open yet.</summary>
    internal FakeStream<Api.Ext.TaskDial>? Dials { get; private set; }

    /// <summary>The exec streams opened by the node, in order.</summary>
    internal List<FakeExecCall> Execs { get; } = [];

    /// <summary>The service load reports received, in order.</summary>
    internal List<Api.Ext.ReportLoadRequest> LoadReports { get; } = [];

    /// <summary>The response to every load report.</summary>
    internal Task<Api.Ext.ReportLoadResponse> LoadResponse { get; set; } = Task.FromResult(new Api.Ext.ReportLoadResponse());

    /// <summary>The message that opened the latest stream of autoscaled services.</summary>
    internal Api.Ext.FollowScaledServicesRequest? LastFollowRequest { get; private set; }

    /// <summary>If set, log messages are held until this completes.</summary>
    internal TaskCompletionSource? LogGate { get; set; }

    /// <summary>Sets the assignments that each new stream starts with.</summary>
    internal void Assign(params AssignmentChange[] changes) => Assigned = () => Samples.Complete("1", changes);

    /// <summary>Sends a message on the latest assignment stream.</summary>
    internal void Send(AssignmentsMessage message) => Session.Assignments[^1].Send(message);

    internal void Crash()
    {
        IsUp = false;
        Sessions.ForEach(static session => session.CloseStreams(StatusCode.Unavailable, "connection lost"));
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        // Tests assert on the session's calls, and the listen call isn't part of the session.
        if (request is not Api.Ext.TaskListenRequest)
        {
            Calls.Add(method.Name);
        }

        var stream = new FakeStream<TResponse>();
        if (!IsUp)
        {
            stream.End(StatusCode.Unavailable, "connection refused");
        }
        else
        {
            stream = (FakeStream<TResponse>)Serve(request);
        }

        options.CancellationToken.Register(() => stream.End(StatusCode.Cancelled, "cancelled by the client"));
        return new AsyncServerStreamingCall<TResponse>(
            stream,
            NoHeaders(),
            static () => Status.DefaultSuccess,
            static () => [],
            () => stream.End(StatusCode.Cancelled, "disposed")
        );
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        Calls.Add(method.Name);
        Assert.NotNull(options.Deadline);
        Task<TResponse> response = IsUp
            ? Respond<TResponse>(request)
            : Fail<TResponse>(new Status(StatusCode.Unavailable, "connection refused"));
        return new AsyncUnaryCall<TResponse>(response, NoHeaders(), static () => Status.DefaultSuccess, static () => [], static () => { });
    }

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    )
    {
        Calls.Add(method.Name);
        var writer = new Writer(this);
        return new AsyncClientStreamingCall<TRequest, TResponse>(
            (IClientStreamWriter<TRequest>)(object)writer,
            (Task<TResponse>)(object)writer.Response.Task,
            NoHeaders(),
            static () => Status.DefaultSuccess,
            static () => [],
            static () => { }
        );
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    )
    {
        if (typeof(TRequest) == typeof(Api.Ext.NodeStreamRequest))
        {
            var part = new Rpc.Internal.Substream<TResponse, TRequest>(static _ => Task.CompletedTask);
            part.End(new RpcException(new Status(StatusCode.Unimplemented, "unknown service")));
            return new(part, part, NoHeaders(), static () => Status.DefaultSuccess, static () => [], static () => { });
        }

        Calls.Add(method.Name);
        var exec = new FakeExecCall();
        Execs.Add(exec);
        options.CancellationToken.Register(() => exec.Requests.End(StatusCode.Cancelled, "cancelled by the client"));
        return new AsyncDuplexStreamingCall<TRequest, TResponse>(
            (IClientStreamWriter<TRequest>)(object)exec,
            (IAsyncStreamReader<TResponse>)(object)exec.Requests,
            NoHeaders(),
            static () => Status.DefaultSuccess,
            static () => [],
            () => exec.Requests.End(StatusCode.Cancelled, "disposed")
        );
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw new NotSupportedException();

    private object Serve(object? request)
    {
        switch (request)
        {
            case SessionRequest session:
                string id = session.SessionId.Length > 0 ? session.SessionId : $"{address}-s{++_ids}";
                Sessions.Add(new FakeSession(session, id));
                if (RespondsToSessions)
                {
                    SessionMessage greeting = Greeting.Clone();
                    greeting.SessionId = id;
                    Session.Messages.Send(greeting);
                }

                return Session.Messages;
            case AssignmentsRequest assignments:
                Assert.Equal(Session.Id, assignments.SessionId);
                var stream = new FakeStream<AssignmentsMessage>();
                Session.Assignments.Add(stream);
                if (Assigned() is { } first)
                {
                    stream.Send(first);
                }

                return stream;
            case Api.Ext.TaskListenRequest:
                Dials = new FakeStream<Api.Ext.TaskDial>();
                if (HasRequests)
                {
                    Dials.Send(new Api.Ext.TaskDial());
                }
                else
                {
                    Dials.End(StatusCode.Unimplemented, "unknown service");
                }

                return Dials;
            case Api.Ext.FollowScaledServicesRequest follow:
                LastFollowRequest = follow;
                var scaling = new FakeStream<Api.Ext.ScaledServices>();
                if (HasRequests)
                {
                    Scaling = scaling;
                }
                else
                {
                    scaling.End(StatusCode.Unimplemented, "unknown service");
                }

                return scaling;
            default:
                Session.Subscriptions = new FakeStream<SubscriptionMessage>();
                if (!HasLogBroker)
                {
                    Session.Subscriptions.End(StatusCode.Unimplemented, "unknown service");
                }

                return Session.Subscriptions;
        }
    }

    private Task<TResponse> Respond<TResponse>(object? request)
    {
        if (request is HeartbeatRequest heartbeat)
        {
            Assert.Equal(Session.Id, heartbeat.SessionId);
            Session.Heartbeats++;
            var period = Google.Protobuf.WellKnownTypes.Duration.FromTimeSpan(TimeSpan.FromSeconds(5));
            return AcknowledgesHeartbeats
                ? Task.FromResult((TResponse)(object)new HeartbeatResponse { Period = period })
                : new TaskCompletionSource<TResponse>().Task;
        }

        switch (request)
        {
            case Api.Ext.CapabilitiesRequest:
                return Features is { } features
                    ? ReportFeaturesAsync<TResponse>(features)
                    : Fail<TResponse>(new Status(StatusCode.Unimplemented, "unknown service"));
            case Api.Ext.AnnounceRequest announcement:
                Assert.Equal(Session.Id, announcement.SessionId);
                Announcement = announcement;
                return AnnouncementFailure is { } rejection
                    ? Fail<TResponse>(rejection)
                    : Task.FromResult((TResponse)(object)new Api.Ext.AnnounceResponse());
            case Api.Ext.ReportLoadRequest load:
                LoadReports.Add(load);
                return (Task<TResponse>)(object)LoadResponse;
            case UpdateVolumeStatusRequest volumes:
                Assert.Equal(Session.Id, volumes.SessionId);
                ReleasedVolumes.AddRange(volumes.Updates.Where(static u => u.Unpublished).Select(static u => u.Id));
                return Task.FromResult((TResponse)(object)new UpdateVolumeStatusResponse());
        }

        var report = (UpdateTaskStatusRequest)(object)request!;
        Assert.Equal(Session.Id, report.SessionId);
        if (ReportFailure(report) is { } failure)
        {
            return Fail<TResponse>(failure);
        }

        Session.Reports.Add(report);
        return Task.FromResult((TResponse)(object)new UpdateTaskStatusResponse());
    }

    private async Task<TResponse> ReportFeaturesAsync<TResponse>(string[] features)
    {
        await (FeaturesGate?.Task ?? Task.CompletedTask);
        return (TResponse)(object)new Api.Ext.CapabilitiesResponse { Features = { features } };
    }

    private static Task<T> Fail<T>(Status status) => Task.FromException<T>(new RpcException(status));

    private static Task<Metadata> NoHeaders() => Task.FromResult(new Metadata());

    private sealed class Writer(FakeManager manager) : IClientStreamWriter<PublishLogsMessage>
    {
        private string _subscription = "";

        internal TaskCompletionSource<PublishLogsResponse> Response { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public WriteOptions? WriteOptions { get; set; }

        public async Task WriteAsync(PublishLogsMessage message)
        {
            if (manager.LogGate is { } gate)
            {
                await gate.Task;
            }

            _subscription = message.SubscriptionId;
            if (!manager.Published.TryGetValue(_subscription, out var messages))
            {
                manager.Published[_subscription] = messages = [];
            }

            messages.Add(message);
        }

        Task IAsyncStreamWriter<PublishLogsMessage>.WriteAsync(PublishLogsMessage message, CancellationToken cancellationToken) =>
            WriteAsync(message);

        public Task CompleteAsync()
        {
            manager.Completed.Add(_subscription);
            Response.SetResult(new PublishLogsResponse());
            return Task.CompletedTask;
        }
    }
}
