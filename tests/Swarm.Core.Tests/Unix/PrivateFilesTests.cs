// SPDX-License-Identifier: Apache-2.0
using System.Security.AccessControl;
using System.Security.Principal;
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

/// <summary>Tests the cross-platform file helpers.</summary>
public sealed class PrivateFilesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("swarm-private-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(FileMode.CreateNew, FileAccess.Write)]
    [InlineData(FileMode.Create, FileAccess.ReadWrite)]
    [InlineData(FileMode.OpenOrCreate, FileAccess.ReadWrite)]
    public void Open_NewFile_IsOnlyForItsOwner(FileMode mode, FileAccess access)
    {
        using (FileStream file = PrivateFiles.Open(At("key"), mode, access, FileShare.None))
        {
            file.Write("secret"u8);
            file.Flush(flushToDisk: true);
        }

        Assert.Equal("secret", File.ReadAllText(At("key")));
        Assert.True(TestFilePermissions.IsPrivate(At("key")));
    }

    [Fact]
    public void Open_ToAppend_KeepsTheContent()
    {
        foreach (byte value in "ab"u8)
        {
            using FileStream file = PrivateFiles.Open(At("log"), FileMode.Append, FileAccess.Write, FileShare.None);
            file.WriteByte(value);
        }

        Assert.Equal("ab", File.ReadAllText(At("log")));
    }

    [Fact]
    public void CreateDirectory_WithMissingParent_IsOnlyForItsOwner()
    {
        PrivateFiles.CreateDirectory(At("app/state"));
        PrivateFiles.CreateDirectory(At("app/state"));

        Assert.True(TestFilePermissions.IsPrivate(At("app/state")));
    }

    [Fact]
    public void Restrict_FileThatAllCanRead_IsOnlyForItsOwner()
    {
        // Wine always adds the directory's access rules.
        PrivateFiles.CreateDirectory(At("own"));
        string path = At("own/open");
        File.WriteAllText(path, "");
        if (OperatingSystem.IsWindows())
        {
            var rules = new FileInfo(path).GetAccessControl();
            rules.AddAccessRule(
                new(new SecurityIdentifier(WellKnownSidType.WorldSid, null), FileSystemRights.Read, AccessControlType.Allow)
            );
            new FileInfo(path).SetAccessControl(rules);
        }
        else
        {
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        }

        Assert.False(TestFilePermissions.IsPrivate(path));
        PrivateFiles.Restrict(path);
        Assert.True(TestFilePermissions.IsPrivate(path));
    }

    [Fact]
    public void Move_AnotherProgramReadsTheTargetForAMoment_ReplacesIt()
    {
        File.WriteAllText(At("new"), "new");
        File.WriteAllText(At("old"), "old");
        using FileStream reader = File.OpenRead(At("old"));

        // Only Windows rejects the first attempt.
        PrivateFiles.RetryWhileInUse(
            () =>
            {
                using (reader)
                {
                    File.Move(At("new"), At("old"), overwrite: true);
                }
            },
            maxAttempts: 2
        );

        PrivateFiles.SyncDirectory(_root);
        Assert.Equal("new", File.ReadAllText(At("old")));
    }

    [Theory]
    [InlineData(0x80070020, 3)] // A sharing violation.
    [InlineData(0x80070070, 1)] // A full disk.
    public void Retry_ErrorStays_RepeatsOnlyIfTheFileIsInUse(uint error, int expected)
    {
        int attempts = 0;
        void Fail()
        {
            attempts++;
            throw new IOException("failed", unchecked((int)error));
        }

        Assert.Throws<IOException>(() => PrivateFiles.RetryWhileInUse(Fail, maxAttempts: 3));
        Assert.Equal(expected, attempts);
    }

    // Windows uses the attributes. It must not treat the empty lock file of a control socket as a socket.
    [Theory]
    [InlineData("empty", FileKind.Regular)]
    [InlineData("", FileKind.Directory)]
    [InlineData("missing", FileKind.None)]
    public void FileStatus_FromTheSystemAndFromAttributes_HasTheSameKind(string name, FileKind expected)
    {
        File.WriteAllText(At("empty"), "");

        Assert.Equal(expected, FileStatus.Get(At(name)).Kind);
        Assert.Equal(expected, FileStatus.GetKindFromAttributes(At(name), followLink: false));
    }

    [Fact]
    public void DefaultDirectory_DiffersForCheckouts_ButNotForConfigurationsOrDeployments()
    {
        Directory.CreateDirectory(At("one/obj"));
        Directory.CreateDirectory(At("two/obj"));
        string Of(string program) => ApplicationFolders.GetDefault(At("data"), "Shop", At(program), "swarm");

        Assert.NotEqual(Of("one/bin/Debug/net11.0/"), Of("two/bin/Debug/net11.0/"));
        Assert.Equal(Of("one/bin/Debug/net11.0/"), Of("one/bin/Release/net11.0/"));
        Assert.Equal(At("data/Shop/swarm"), Of("releases/1/"));
        Assert.Equal(At("data/Shop/swarm"), Of("releases/2/bin/"));
    }

    [Fact]
    public void DefaultDirectory_AccountWithoutAFolder_IsNotRelative() =>
        Assert.Equal("", ApplicationFolders.GetDefault("", "Shop", At("app"), "swarm"));

    [Fact]
    public void Resolve_InAWindowsService_StartsAtTheApplication()
    {
        Assert.Equal(At("app/state"), ApplicationFolders.Resolve("state", At("System32"), At("system32"), At("app")));
        Assert.Equal(At("other"), ApplicationFolders.Resolve(At("other"), At("System32"), At("system32"), At("app")));
        Assert.Equal("state", ApplicationFolders.Resolve("state", At("work"), At("system32"), At("app")));
    }

    private string At(string name) => Path.GetFullPath(Path.Combine(_root, name));
}
