// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// An open random-access file. Writes are visible immediately, but a power failure can lose any part of them until <see cref="Flush"/>
/// returns. Only one thread may write at a time. Failures throw <see cref="LogIOException"/>.
/// </summary>
public interface IBlockFile : IDisposable
{
    /// <summary>Gets the path used to open the file, for error messages.</summary>
    string Path { get; }

    /// <summary>Gets the size in bytes.</summary>
    long Length { get; }

    /// <summary>Reads data at the given offset.</summary>
    /// <param name="offset">The position of the first byte.</param>
    /// <param name="into">The buffer to read into.</param>
    /// <returns>The number of bytes read, which is less than requested only at the end of the file.</returns>
    int ReadAt(long offset, Span<byte> into);

    /// <summary>Writes data at the given offset, extending the file if necessary.</summary>
    /// <param name="offset">The position of the first byte.</param>
    void WriteAt(long offset, ReadOnlySpan<byte> data);

    /// <summary>
    /// Flushes the file's content and length to disk. If this fails, earlier writes may be lost even if a later flush succeeds.
    /// </summary>
    void Flush();

    /// <summary>Sets the file's length, padding with zeros if it grows.</summary>
    /// <param name="length">The new size in bytes.</param>
    void SetLength(long length);
}
