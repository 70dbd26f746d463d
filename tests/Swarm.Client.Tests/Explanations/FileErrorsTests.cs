// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client.Tests;

public sealed class FileErrorsTests
{
    [Fact]
    public async Task Read_Directory_SaysThatItIsNoFile()
    {
        string path = Path.GetTempPath();
        SwarmException[] errors =
        [
            await Assert.ThrowsAsync<SwarmException>(() =>
                BackupFile.CheckAsync(path, cancellationToken: TestContext.Current.CancellationToken)
            ),
            Assert.Throws<SwarmException>(() => BackupKey.FromFile(path)),
            Assert.Throws<SwarmException>(() => ClientFile.Load(path)),
        ];

        Assert.All(errors, static e => Assert.Contains(": it is a directory, not a file", e.Message, StringComparison.Ordinal));
    }
}
