// SPDX-License-Identifier: Apache-2.0
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

[Needs(TestMachine.Linux)]
public sealed class MountTableTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    // The directory is reached through a link, has a space in its name, and is a mount itself, as in a container.
    [Theory]
    [InlineData(null, "published/data", true)]
    [InlineData("/mnt/shared/data", null, true)]
    [InlineData("../staged/data/files", "staged/data", true)]
    [InlineData(null, null, false)]
    [InlineData(null, "published/data-2", false)]
    [InlineData(null, "staged/data", false)]
    [InlineData("../staged/data/files", null, false)]
    public void LeadsOutOf_OnlyThroughALinkOrAMount(string? link, string? mount, bool expected)
    {
        string real = _temporary.At("my volumes");
        Directory.CreateDirectory($"{real}/published");
        string directory = Directory.CreateSymbolicLink(_temporary.At("alias"), real).FullName;
        _ = link is null ? Directory.CreateDirectory($"{real}/published/data") : File.CreateSymbolicLink($"{real}/published/data", link);
        string[] points = mount is null ? ["/", real] : ["/", real, $"{real}/{mount}"];
        var table = new MountTable(
            points.Select(static p => $"1 0 8:1 / {p.Replace(" ", @"\040", StringComparison.Ordinal)} rw - ext4 sda rw")
        );

        Assert.Equal(expected, table.LeadsOutOf(directory, $"{directory}/published/data"));
    }
}
