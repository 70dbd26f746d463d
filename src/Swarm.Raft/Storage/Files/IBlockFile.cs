// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// An open file that is read and written at offsets. Written data is visible to readers immediately. It is durable after
/// <see cref="Flush"/>. Before that, a power failure can keep any part of it. Only one thread can write at a time. Errors are
/// <see cref="LogIOException"/>.
/// </summary>
public interface IBlockFile : IDisposable
{
    /// <summary>Gets the path with which the file was opened, for messages.</summary>
    string Path { get; }

    /// <summary>Gets the size in bytes.</summary>
    long Length { get; }

    /// <summary>Reads data.</summary>
    /// <param name="offset">The position of the first byte.</param>
    /// <param name="into">Receives the data.</param>
    /// <returns>The number of bytes read. It is less than the length of the span only at the end of the file.</returns>
    int ReadAt(long offset, Span<byte> into);

    /// <summary>Writes data. The file grows if it is too short.</summary>
    /// <param name="offset">The position of the first byte.</param>
    void WriteAt(long offset, ReadOnlySpan<byte> data);

    /// <summary>
    /// Makes the content and the length durable. After a failed call, all earlier data can be lost, even if later calls succeed.
    /// </summary>
    void Flush();

    /// <summary>Changes the length of the file. New bytes are zero.</summary>
    /// <param name="length">The new size in bytes.</param>
    void SetLength(long length);
}
