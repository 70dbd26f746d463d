// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Agent.Tasks;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Agent.Tests;

public sealed class ExecCommandTests
{
    [Fact]
    public async Task WriteInput_RetriedAfterAnotherWrite_IsDeliveredOnce()
    {
        await using var exec = new RecordingExec();
        await using var command = new ExecCommand(exec, hasTerminal: false);

        await command.WriteInputAsync(writeId: 1, offset: 0, "ab"u8.ToArray());
        await command.WriteInputAsync(writeId: 2, offset: 0, "-"u8.ToArray());
        await command.WriteInputAsync(writeId: 1, offset: 0, "abc"u8.ToArray());

        Assert.Equal("ab-c", exec.Input);
    }

    [Fact]
    public async Task WriteInput_AfterClose_FailsUnlessItIsARetry()
    {
        await using var exec = new RecordingExec();
        await using var command = new ExecCommand(exec, hasTerminal: false);
        await command.WriteInputAsync(writeId: 1, offset: 0, "a"u8.ToArray());
        await command.CloseInputAsync();

        await command.WriteInputAsync(writeId: 1, offset: 0, "a"u8.ToArray());
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            command.WriteInputAsync(writeId: 2, offset: 0, "b"u8.ToArray())
        );

        Assert.Equal((SwarmErrorCode.FailedPrecondition, "a"), (error.Code, exec.Input));
    }

    [Fact]
    public async Task WriteInput_AfterCloseOnATerminal_IsDelivered()
    {
        await using var exec = new RecordingExec();
        await using var command = new ExecCommand(exec, hasTerminal: true);
        await command.CloseInputAsync();

        await command.WriteInputAsync(writeId: 1, offset: 0, "a"u8.ToArray());

        Assert.Equal("a", exec.Input);
    }

    private sealed class RecordingExec : ITaskExec
    {
        public string Input { get; private set; } = "";

        public Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
        {
            Input += Encoding.UTF8.GetString(data.Span);
            return Task.CompletedTask;
        }

        public Task CloseInputAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public Task<int> WaitAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
