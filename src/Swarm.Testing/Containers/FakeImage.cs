// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>A delegate that stands in for an image.</summary>
internal sealed class FakeImage(string name, Func<FakeProcess, Task<int>> program)
{
    public string Name { get; } = Normalize(name);

    public Func<FakeProcess, Task<int>> Program => program;

    /// <summary>Gets whether the image counts as built on each machine, so that no registry has it.</summary>
    public bool IsLocal => Name.StartsWith("localhost/", StringComparison.Ordinal);

    public string Id => $"sha256:{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Name)))}";

    public ImageSource Source =>
        new()
        {
            Fingerprint = Id,
            LocalId = Id,
            Reference = IsLocal ? "" : $"{Name}@{Id}",
        };

    public bool Matches(string image) => ImageReference.FindError(image) is null && Normalize(image) == Name;

    private static string Normalize(string image)
    {
        var reference = ImageReference.Parse(image);
        return $"{reference.Registry}/{reference.Repository}:{reference.Tag ?? reference.PullTag}";
    }
}
