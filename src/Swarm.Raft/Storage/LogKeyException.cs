// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The data on the disk is encrypted with a key that the cipher does not have. Nothing is damaged. Add the missing key to the cipher.
/// </summary>
public sealed class LogKeyException : IOException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="offset">The position in the file, in bytes.</param>
    /// <param name="keyId">The id of the missing key; 0 if the data is not encrypted.</param>
    public LogKeyException(string file, long offset, uint keyId)
        : base(
            keyId == 0
                ? $"{file} is not encrypted at offset {offset}, but the program uses a cipher. Open this directory without a cipher."
                : $"{file} is encrypted at offset {offset} with key {keyId}, which the cipher does not have. Nothing is damaged. "
                    + "Add the keys of this directory to the cipher."
        )
    {
        File = file;
        Offset = offset;
        KeyId = keyId;
    }

    /// <summary>Gets the file.</summary>
    public string File { get; }

    /// <summary>Gets the position in the file, in bytes.</summary>
    public long Offset { get; }

    /// <summary>Gets the id of the missing key; 0 if the data is not encrypted.</summary>
    public uint KeyId { get; }
}
