// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Snapshots;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Guest;

/// <content>Snapshots. Every task of a sandbox serves the same files, whichever of them is using the container.</content>
internal sealed partial class GuestTaskController : ISandboxFileSet, ISandboxUser
{
    private readonly SandboxFileSet _files;

    GuestClient? ISandboxUser.Guest => IsPrepared ? _guest : null;

    bool ISandboxUser.IsPristine => !IsResumed && !MayHaveRun;

    bool ISandboxUser.MayHavePrograms => MayHaveRun && _exit is null && _task.Status?.State.IsTerminal() != true;

    public Task<NodeDataResult> DescribeAsync(CancellationToken cancellationToken) => _files.DescribeAsync(cancellationToken);

    public Task<long> MeasureFilesAsync(CancellationToken cancellationToken) => _files.MeasureFilesAsync(cancellationToken);

    public Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken) =>
        _files.CaptureAsync(since, archive, index, cancellationToken);

    public Task RestoreAsync(IAsyncEnumerable<Stream> archives, Stream index, CancellationToken cancellationToken) =>
        _files.RestoreAsync(archives, index, cancellationToken);

    public Task<IFreeze?> FreezeAsync(CancellationToken cancellationToken) => _files.FreezeAsync(cancellationToken);

    public Task RestoreMountAsync(string target, IAsyncEnumerable<Stream> archives, CancellationToken cancellationToken) =>
        _files.RestoreMountAsync(target, archives, cancellationToken);
}
