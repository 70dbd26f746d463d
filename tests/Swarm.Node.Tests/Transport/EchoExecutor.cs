// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

/// <summary>Runs one task that keeps its files in memory, and echoes on every port.</summary>
internal sealed class EchoExecutor : IExecutor, ITaskController, ITaskFileSource, ITaskConnectionSource
{
    public string RuntimeName => RuntimePlugins.Process;

    public List<TaskFile> Files { get; } = [];

    public long ReceivedBytes { get; private set; }

    public int OpenConnections { get; private set; }

    public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(new NodeDescription { Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe(RuntimeName) } } });

    public Task ConfigureAsync(Api.Objects.Node node, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public bool CanRun(ClusterTask task) => RuntimePlugins.NameOf(task) == RuntimeName;

    public ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies) => this;

    public Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task PrepareAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task WaitAsync(CancellationToken cancellationToken = default) => new TaskCompletionSource().Task.WaitAsync(cancellationToken);

    public Task ShutdownAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task TerminateAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task RemoveAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public async Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default)
    {
        await foreach (TaskFile file in files)
        {
            var content = new MemoryStream();
            await file.Content.CopyToAsync(content, cancellationToken);
            content.Position = 0;
            Files.Add(
                new TaskFile(file.Path)
                {
                    Content = content,
                    Length = file.Length,
                    Mode = file.Mode,
                }
            );
        }
    }

    public IAsyncEnumerable<TaskFile> ReadFilesAsync(string path, CancellationToken cancellationToken = default) =>
        Files.ToAsyncEnumerable();

    public Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default)
    {
        OpenConnections++;
        return Task.FromResult<TaskConnection>(new Echo(this));
    }

    private sealed class Echo(EchoExecutor owner) : TaskConnection
    {
        private readonly Channel<byte[]> _chunks = Channel.CreateBounded<byte[]>(1);
        private Memory<byte> _unread;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _unread = _unread.IsEmpty ? await _chunks.Reader.ReadAsync(cancellationToken) : _unread;
            int count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            owner.ReceivedBytes += buffer.Length;
            return _chunks.Writer.WriteAsync(buffer.ToArray(), cancellationToken);
        }

        public override async Task CompleteWritesAsync(CancellationToken cancellationToken = default) =>
            await _chunks.Writer.WriteAsync([], cancellationToken);

        protected override void Dispose(bool disposing)
        {
            owner.OpenConnections--;
            base.Dispose(disposing);
        }
    }
}
