// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The exception thrown when stored data is encrypted with a key that the cipher does not have. The data is intact; add the missing key to
/// read it.
/// </summary>
public sealed class LogKeyException : IOException
{
    /// <summary>Initializes the exception for a missing key.</summary>
    /// <param name="offset">The byte offset in the file.</param>
    /// <param name="keyId">The id of the missing key, or 0 if the data is not encrypted.</param>
    public LogKeyException(string file, long offset, uint keyId)
        : base(
            keyId == 0
                ? $"{file} is not encrypted at offset {offset}, but a cipher is configured. Open this directory without a cipher."
                : $"{file} is encrypted at offset {offset} with key {keyId}, which the cipher does not have. The data is not corrupt. "
                    + "Add this directory's keys to the cipher."
        )
    {
        File = file;
        Offset = offset;
        KeyId = keyId;
    }

    /// <summary>Gets the path of the affected file.</summary>
    public string File { get; }

    /// <summary>Gets the byte offset in the file.</summary>
    public long Offset { get; }

    /// <summary>Gets the id of the missing key, or 0 if the data is not encrypted.</summary>
    public uint KeyId { get; }
}
