// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent.Layers;

/// <summary>A flat directory for layers. Calls can block, and report failures as <see cref="SwarmException"/>. Thread-safe.</summary>
internal interface ILayerDisk
{
    /// <summary>Gets the files' lengths, ordered by name.</summary>
    SortedDictionary<string, long> List();

    /// <summary>Gets a file's length, or null if it is missing.</summary>
    long? GetLength(string name);

    /// <summary>Fills a buffer, unless the file ends first. A missing file counts as empty.</summary>
    int Read(string name, long offset, Span<byte> buffer);

    /// <summary>Throws ResourceExhausted unless this many more bytes fit.</summary>
    void RequireRoom(long bytes);

    /// <summary>Creates or extends a file, if the bytes fit.</summary>
    void Append(string name, ReadOnlySpan<byte> data);

    /// <summary>Renames a file atomically, replacing any other. Afterward, it survives a power loss.</summary>
    void Commit(string name, string newName);

    /// <summary>Deletes a file, if it exists.</summary>
    void Delete(string name);

    /// <summary>Gets <see cref="LayerCipher.SaltBytes"/> bytes that differ for each attempt to write a file.</summary>
    byte[] CreateSalt(string name);
}
