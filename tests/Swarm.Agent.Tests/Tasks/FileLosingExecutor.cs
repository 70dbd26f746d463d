// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tests;

/// <summary>Wraps an executor whose only task loses its files at its first start, as a pruned container does.</summary>
internal sealed class FileLosingExecutor(IExecutor inner) : IExecutor
{
    public int Uploads { get; private set; }

    public bool RejectsSecondUpload { get; init; }

    public string RuntimeName => inner.RuntimeName;

    public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default) => inner.DescribeAsync(cancellationToken);

    public Task ConfigureAsync(Node node, CancellationToken cancellationToken = default) => inner.ConfigureAsync(node, cancellationToken);

    public bool CanRun(ClusterTask task) => inner.CanRun(task);

    public ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies) =>
        new Controller(this, inner.CreateController(task, dependencies));

    public Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        inner.ReconcileAsync(knownTaskIds, cancellationToken);

    private sealed class Controller(FileLosingExecutor owner, ITaskController inner)
        : ITaskController,
            ITaskAttachSource,
            ITaskFileSource,
            ITrackedInput
    {
        private bool _hasFiles;

        public bool HasLostFiles { get; private set; }

        public void TrackInput(InputProgress saved, Func<InputProgress, Task<bool>> save, bool hasFiles = false) => _hasFiles = hasFiles;

        public Task StartAsync(CancellationToken cancellationToken = default)
        {
            HasLostFiles = _hasFiles && owner.Uploads == 1;
            return HasLostFiles
                ? throw new TaskControllerException(TaskControllerErrorKind.Temporary, "the files are gone")
                : inner.StartAsync(cancellationToken);
        }

        public async Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default)
        {
            await ((ITaskFileSource)inner).WriteFilesAsync(files, cancellationToken);
            if (owner is { Uploads: 1, RejectsSecondUpload: true })
            {
                throw new SwarmException(SwarmErrorCode.ResourceExhausted, "the disk is full");
            }

            owner.Uploads++;
            _hasFiles = true;
            HasLostFiles = false;
        }

        public IAsyncEnumerable<TaskFile> ReadFilesAsync(string path, CancellationToken cancellationToken = default) =>
            ((ITaskFileSource)inner).ReadFilesAsync(path, cancellationToken);

        public Task<IAsyncEnumerable<ExecChunk>> AttachAsync(
            ReadOnlyMemory<byte> input,
            long maxOutputBytes,
            CancellationToken cancellationToken = default
        ) => ((ITaskAttachSource)inner).AttachAsync(input, maxOutputBytes, cancellationToken);

        public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
            inner.UpdateAsync(task, cancellationToken);

        public Task PrepareAsync(CancellationToken cancellationToken = default) => inner.PrepareAsync(cancellationToken);

        public Task WaitAsync(CancellationToken cancellationToken = default) => inner.WaitAsync(cancellationToken);

        public Task ShutdownAsync(CancellationToken cancellationToken = default) => inner.ShutdownAsync(cancellationToken);

        public Task TerminateAsync(CancellationToken cancellationToken = default) => inner.TerminateAsync(cancellationToken);

        public Task RemoveAsync(CancellationToken cancellationToken = default) => inner.RemoveAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
