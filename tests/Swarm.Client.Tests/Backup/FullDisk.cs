// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client.Tests.Backup;

/// <summary>A file on a disk that has only a few bytes free.</summary>
internal sealed class FullDisk(string path, long room) : FileStream(path, FileMode.CreateNew, FileAccess.Write)
{
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Position + buffer.Length > room)
        {
            await base.WriteAsync(buffer[..(int)(room - Position)], cancellationToken);
            throw new IOException($"No space left on device : '{Name}'");
        }

        await base.WriteAsync(buffer, cancellationToken);
    }
}
