// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>A fake sandbox's files, without its named volumes.</summary>
internal sealed class FakeContainerFiles(FakeContainerEngine engine, string containerId) : FakeFileSet(engine)
{
    private FakeContainer Container =>
        Engine.Find(containerId) ?? throw new SwarmException(SwarmErrorCode.NotFound, "the container was removed, along with its files");

    public override async Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken)
    {
        FakeContainer container = Container;
        container.IsBeingRead = true;
        try
        {
            return await base.CaptureAsync(since, archive, index, cancellationToken);
        }
        finally
        {
            container.IsBeingRead = false;
            container.Unpark();
        }
    }

    public async Task<IFreeze?> FreezeAsync(CancellationToken cancellationToken)
    {
        await Engine.DelayAsync(cancellationToken);
        Container.IsFrozen = true;
        return new Freeze(Container);
    }

    public async Task RestoreMountAsync(string target, IAsyncEnumerable<Stream> archives, CancellationToken cancellationToken)
    {
        var volume = new FakeFiles();
        await ExtractAllAsync(archives, () => volume, cancellationToken);
        GetFiles(FileAccess.Write).Replace(target.TrimEnd('/'), volume);
    }

    protected override NodeDataResult Describe() => new() { Image = Container.Image.Source };

    protected override FakeFiles GetFiles(FileAccess? access) =>
        access == FileAccess.Write && Container.MainProcess is not null
            ? throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the container has already been started")
            : Container.FileSystem.Own;

    private sealed class Freeze(FakeContainer container) : IFreeze
    {
        private readonly FakeProcess? _program = container.MainProcess;

        public Task EndAsync(CancellationToken cancellationToken) =>
            _program is { Exit: null }
                ? Task.CompletedTask
                : throw new SwarmException(SwarmErrorCode.Aborted, "the sandbox was stopped during the snapshot. Try again");

        public void Dispose() => container.IsFrozen = false;
    }
}
