// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Tests.Clients;

/// <summary>
/// Simulates exec in any task. The fake command echoes its input in uppercase, writes its arguments to standard error and exits with code
/// 3.
/// </summary>
internal sealed class FakeExecs : TaskStreams.TaskStreamsBase
{
    /// <summary>Gets the most recent exec request.</summary>
    public ExecStart? Program { get; private set; }

    public List<TerminalSize> Sizes { get; } = [];

    /// <summary>Completes if the client disconnects before the command exits.</summary>
    public TaskCompletionSource Disconnected { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override async Task Open(
        IAsyncStreamReader<TaskFrame> requestStream,
        IServerStreamWriter<TaskFrame> responseStream,
        ServerCallContext context
    )
    {
        using CancellationTokenRegistration registration = context.CancellationToken.Register(() => Disconnected.TrySetResult());
        await responseStream.WriteAsync(new TaskFrame { Ready = true });
        Assert.True(await requestStream.MoveNext(context.CancellationToken));
        Program = requestStream.Current.Request.Exec;
        if (Program.Command[0] == "missing")
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "command not found: missing");
        }

        await responseStream.WriteAsync(new TaskFrame { Accepted = true });
        string input = "";
        while (await requestStream.MoveNext(context.CancellationToken) && !requestStream.Current.End)
        {
            input += requestStream.Current.Data.ToStringUtf8();
            if (requestStream.Current.TerminalSize is { } size)
            {
                Sizes.Add(size);
            }
        }

        if (Program.Command[0] != "lost")
        {
            await responseStream.WriteAsync(new TaskFrame { Data = ByteString.CopyFromUtf8(input.ToUpperInvariant()) });
            await responseStream.WriteAsync(
                new TaskFrame { ErrorData = ByteString.CopyFromUtf8(string.Join(' ', Program.Command.Skip(1))) }
            );
            await responseStream.WriteAsync(new TaskFrame { Exit = new TaskExit { ExitCode = 3 } });
        }
    }
}
