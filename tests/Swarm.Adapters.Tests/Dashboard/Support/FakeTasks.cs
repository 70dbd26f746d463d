// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Dashboard.Tests.Support;

/// <summary>
/// A manager whose tasks run a program that echoes its input, prints its terminal size, and exits with the code that follows "exit".
/// </summary>
internal sealed class FakeTasks : TaskStreams.TaskStreamsBase, IAsyncDisposable
{
    public const string StoppedTask = "stopped";

    private const string Socket = "unix:///swarm.sock";

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly IAsyncDisposable _listener;
    private readonly IRpcConnection _connection;

    public FakeTasks()
    {
        var issuer = new SimulatedCertificateIssuer(new SeededRandom(1));
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        NodeCredentials credentials = ClusterCa
            .Create(issuer, now)
            .IssueCredentials("node", Api.NodeRole.Manager, "cluster", TimeSpan.FromDays(90), now);
        InMemoryHost host = new InMemoryNetwork().AddHost("host", new ThreadPoolMailboxFactory(TimeProvider.System).Create("host"));
        _listener = host.Listen(
            Socket,
            [TaskStreams.BindService(this), Api.Ext.Clients.BindService(Clients)],
            new NodeCredentialsSource(credentials),
            new ThreadPoolMailboxFactory(TimeProvider.System).Create("manager"),
            isLocal: true
        );
        _connection = host.CreateConnector(RpcTrust.Unverified).Connect(Socket, SwarmRoleNames.Manager);
        Client = new SwarmClient(_connection.Invoker);
    }

    public SwarmClient Client { get; }

    public FakeClients Clients { get; } = new();

    /// <summary>Gets the last program that was started.</summary>
    public ExecStart? Started { get; private set; }

    /// <summary>Completes when a program terminates, even without an exit code.</summary>
    public Task Ended => _ended.Task;

    public override async Task Open(
        IAsyncStreamReader<TaskFrame> requestStream,
        IServerStreamWriter<TaskFrame> responseStream,
        ServerCallContext context
    )
    {
        try
        {
            await responseStream.WriteAsync(new TaskFrame { Ready = true });
            await requestStream.MoveNext(context.CancellationToken);
            Started = requestStream.Current.Request.Exec;
            if (Started.TaskId == StoppedTask)
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the task does not run");
            }

            await responseStream.WriteAsync(new TaskFrame { Accepted = true });
            while (await requestStream.MoveNext(context.CancellationToken))
            {
                TaskFrame request = requestStream.Current;
                string input = request.Data.ToStringUtf8();
                if (input.StartsWith("exit ", StringComparison.Ordinal))
                {
                    await responseStream.WriteAsync(new TaskFrame { Exit = new TaskExit { ExitCode = input[5] - '0' } });
                    return;
                }

                string output = request.TerminalSize is { } size ? $"{size.Columns}x{size.Rows}" : input;
                await responseStream.WriteAsync(new TaskFrame { Data = Google.Protobuf.ByteString.CopyFromUtf8(output) });
            }
        }
        finally
        {
            _ended.TrySetResult();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _listener.DisposeAsync();
    }
}
