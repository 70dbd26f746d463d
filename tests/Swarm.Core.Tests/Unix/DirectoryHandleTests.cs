// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

[Needs(TestMachine.Linux)]
[SupportedOSPlatform("linux")]
public sealed class DirectoryHandleTests : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly string _root = Directory.CreateTempSubdirectory("swarm-unix-test-").FullName;

    public void Dispose() => DirectoryHandle.DeleteTree(_root);

    [Fact]
    public void CreateFile_InANewDirectory_HasContentAndPermissions()
    {
        using DirectoryHandle root = DirectoryHandle.Open(_root);
        using DirectoryHandle inner = root.CreateDirectory("inner", OwnerOnly);
        inner.CreateFile("file", "text"u8, UnixFileMode.UserRead);
        string path = Path.Combine(_root, "inner", "file");
        Assert.Equal("text", File.ReadAllText(path));
        Assert.Equal((FileKind.Regular, UnixFileMode.UserRead), (FileStatus.Get(path).Kind, FileStatus.Get(path).Mode));
        Assert.Throws<IOException>(() => inner.CreateFile("file", "other"u8, UnixFileMode.UserRead));
    }

    [Fact]
    public void Open_SymbolicLink_IsRejected()
    {
        File.CreateSymbolicLink(Path.Combine(_root, "link"), "/");
        using DirectoryHandle root = DirectoryHandle.Open(_root);
        Assert.Throws<IOException>(() => root.OpenDirectory("link"));
        Assert.Throws<IOException>(() => DirectoryHandle.Open(Path.Combine(_root, "link")));
        Assert.Throws<IOException>(() => root.CreateFile("link", default, OwnerOnly));
        Assert.Throws<DirectoryNotFoundException>(() => root.OpenDirectory("none"));
    }

    [Theory]
    [InlineData("..")]
    [InlineData("a/b")]
    [InlineData("")]
    public void Delete_NotAName_IsRejected(string name)
    {
        using DirectoryHandle root = DirectoryHandle.Open(_root);
        Assert.Throws<ArgumentException>(() => root.Delete(name));
    }

    [Fact]
    public void OpenPrivate_OthersCanWrite_IsRejected()
    {
        string path = Path.Combine(_root, "shared");
        using DirectoryHandle shared = DirectoryHandle.OpenPrivate(path, OwnerOnly);
        shared.SetMode(OwnerOnly | UnixFileMode.OtherWrite);
        Assert.Throws<UnauthorizedAccessException>(() => DirectoryHandle.OpenPrivate(path, OwnerOnly));
    }

    [Fact]
    public void Delete_LinksToOutside_KeepsTheirTargets()
    {
        string outside = Path.Combine(_root, "outside"),
            inner = Path.Combine(_root, "tree", "a", "b", "c");
        Directory.CreateDirectory(outside);
        File.WriteAllText(Path.Combine(outside, "file"), "");
        Directory.CreateDirectory(inner);
        foreach (string folder in new[] { inner, Path.Combine(_root, "tree") })
        {
            File.CreateSymbolicLink(Path.Combine(folder, "link"), outside);
        }

        using DirectoryHandle root = DirectoryHandle.Open(_root);
        Assert.True(root.Delete("tree"));
        Assert.False(root.Delete("tree"));
        Assert.Equal([outside], Directory.GetFileSystemEntries(_root));
        Assert.True(File.Exists(Path.Combine(outside, "file")));
    }

    [Fact]
    public void Delete_DirectoryIsSwappedForALink_KeepsTheTargetOfTheLink()
    {
        string outside = Path.Combine(_root, "outside"),
            tree = Path.Combine(_root, "tree"),
            link = Path.Combine(_root, "link");
        Directory.CreateDirectory(outside);
        File.WriteAllText(Path.Combine(outside, "file"), "");
        byte[] first = LibC.ToCString(tree),
            second = LibC.ToCString(link);
        bool stop = false;
        var thread = new Thread(() =>
        {
            while (!Volatile.Read(ref stop))
            {
                _ = LibC.renameat2(LibC.CurrentDirectory, in first[0], LibC.CurrentDirectory, in second[0], Linux.RENAME_EXCHANGE);
            }
        });
        thread.Start();
        try
        {
            for (int i = 0; i < 2000; i++)
            {
                Directory.CreateDirectory(tree);
                File.CreateSymbolicLink(link, outside);
                DirectoryHandle.DeleteTree(tree);
                DirectoryHandle.DeleteTree(link);
            }
        }
        finally
        {
            Volatile.Write(ref stop, true);
            thread.Join();
        }

        Assert.True(File.Exists(Path.Combine(outside, "file")));
    }

    [Fact]
    public async Task Delete_TwoThreadsAtOnce_BothSucceed()
    {
        string tree = Path.Combine(_root, "tree");
        for (int i = 0; i < 300; i++)
        {
            Directory.CreateDirectory(Path.Combine(tree, "secrets", "inner"));
            Directory.CreateDirectory(Path.Combine(tree, "configs"));
            using var start = new Barrier(2);
            Task other = Task.Factory.StartNew(Delete, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            Delete();
            await other;

            Assert.False(Directory.Exists(tree));

            void Delete()
            {
                start.SignalAndWait(TestContext.Current.CancellationToken);
                DirectoryHandle.DeleteTree(tree);
            }
        }
    }

    [Theory]
    [Level(TestLevel.Long)]
    [Needs(TestMachine.Root)]
    [InlineData("tree")]
    [InlineData("tree/a")]
    [InlineData("tree/a/b")]
    public void DeleteTree_MountPoint_IsLeftUntouched(string relativePath)
    {
        string source = Directory.CreateDirectory(Path.Combine(_root, "source")).FullName;
        string target = Directory.CreateDirectory(Path.Combine(_root, relativePath)).FullName;
        File.WriteAllText(Path.Combine(source, "file"), "data");
        File.SetUnixFileMode(source, OwnerOnly | UnixFileMode.GroupRead);
        Assert.Equal(0, LibC.mount(source, target, "none", Linux.MS_BIND, 0));
        try
        {
            Assert.Throws<IOException>(() => DirectoryHandle.DeleteTree(Path.Combine(_root, "tree")));
            Assert.True(File.Exists(Path.Combine(source, "file")));
            Assert.Equal(OwnerOnly | UnixFileMode.GroupRead, File.GetUnixFileMode(source));
        }
        finally
        {
            _ = LibC.umount2(target, 0);
        }
    }

    // This tree has a path longer than the kernel accepts, and its names are not valid UTF-8.
    [Fact]
    public void Delete_DeepTreeWithClosedDirectories_DeletesAll()
    {
        byte[] name = [.. Enumerable.Repeat((byte)0xff, 100), 0];
        var handles = new Stack<Microsoft.Win32.SafeHandles.SafeFileHandle>();
        handles.Push(LibC.TryOpen(_root, Linux.O_RDONLY));
        for (int i = 0; i < 100; i++)
        {
            Assert.Equal(0, LibC.mkdirat(handles.Peek(), in name[0], (uint)OwnerOnly));
            handles.Push(LibC.TryOpen(handles.Peek(), name, Linux.O_RDONLY));
        }

        foreach (var handle in handles)
        {
            Assert.Equal(0, LibC.fchmod(handle, 0));
            handle.Dispose();
        }

        Assert.True(DirectoryHandle.DeleteTree(_root));
        Assert.False(Directory.Exists(_root));
    }
}
