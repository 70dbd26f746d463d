// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>The files and standard input that a task receives before it starts. Immutable, and readable again for each retry.</summary>
internal sealed record SandboxInput(IReadOnlyList<Func<IEnumerable<TaskFile>>> Sources, ReadOnlyMemory<byte> StandardInput)
{
    public static SandboxInput None { get; } = new([], default);

    public IEnumerable<TaskFile> Files => Sources.SelectMany(static source => source());

    public async Task<ByteString> HashAsync(CancellationToken cancellationToken)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(SHA256.HashData(StandardInput.Span));
        foreach (TaskFile file in Files)
        {
            hash.AppendData(Encoding.UTF8.GetBytes($"{file.Path}\0{file.Kind}\0{file.LinkTarget}"));
            hash.AppendData(await SHA256.HashDataAsync(file.Content, cancellationToken));
        }

        return ByteString.CopyFrom(hash.GetHashAndReset());
    }
}
