// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process.Tests;

/// <summary>A task replaces its directories with symbolic links while the agent is working in them.</summary>
[Level(TestLevel.Long)]
public sealed class HostileDirectoryTests : IDisposable
{
    private const int Tries = 10_000;

    private readonly string _root = Directory.CreateTempSubdirectory("swarm-hostile-test-").FullName;
    private volatile bool _stop;
    private long _swaps;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void CreateWriteAndDelete_TaskSwapsDirectoriesForLinks_NothingOutsideIsTouched()
    {
        File.SetUnixFileMode(_root, TaskDirectory.TraverseOnly);
        string outside = Path.Combine(_root, "outside");
        string[] files = [.. Enumerable.Range(0, 10).Select(i => Path.Combine(outside, $"{i}"))];
        Directory.CreateDirectory(outside);
        Array.ForEach(files, static file => File.WriteAllText(file, ""));
        FileStatus[] before = [FileStatus.Get(outside), .. files.Select(static file => FileStatus.Get(file))];

        UserAccount? user = LibC.IsRoot ? UserAccount.Find("nobody") : null;
        var directory = new TaskDirectory(_root, "t1");
        var options = new ProcessExecutorOptions { StateDirectory = _root, SecretsDirectory = Path.Combine(_root, "secrets") };
        var dependencies = new DependencyFiles(options);
        string place = dependencies.DirectoryOf(directory);
        var task = new ClusterTask { Spec = new TaskSpec() };
        task.Spec.Generic = new GenericRuntimeSpec();
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "id1", ResourceType = ResourceType.Secret });
        string[] own = [directory.Work, DependencyFiles.Secrets(place)];
        var thread = new Thread(() => SwapAsUser(user, own));
        thread.Start();
        try
        {
            for (int i = 0; i < Tries; i++)
            {
                directory.Create(user);
                dependencies.Write(place, task, new OneSecret(), user);
                foreach (string folder in own)
                {
                    // The task could do the same, because both directories belong to its user.
                    File.SetUnixFileMode(folder, TaskDirectory.Private);
                    Directory.CreateDirectory(Path.Combine(folder, "directory", "inner"));
                    File.CreateSymbolicLink(Path.Combine(folder, "link"), outside);
                }

                dependencies.Delete(place);
                directory.Delete();
            }
        }
        finally
        {
            _stop = true;
            thread.Join();

            // The kernel restricts access to /proc/self when a thread changes its user.
            _ = LibC.prctl(Linux.PR_SET_DUMPABLE, 1, 0, 0, 0);
        }

        FileStatus[] after = [FileStatus.Get(outside), .. files.Select(static file => FileStatus.Get(file))];
        Assert.Equal(before, after);
        Assert.NotEqual(0, _swaps);
    }

    // Credentials are per thread, so the test doesn't need a second process.
    private void SwapAsUser(UserAccount? user, string[] folders)
    {
        if (user is not null)
        {
            Assert.Equal(0, LibC.syscall(ArchitectureConstants.Current.SYS_setresuid, (nint)user.Uid, (nint)user.Uid, (nint)user.Uid));
        }

        (byte[] Directory, byte[] Link)[] pairs =
        [
            .. folders.Select(static f => (LibC.ToCString(Path.Combine(f, "directory")), LibC.ToCString(Path.Combine(f, "link")))),
        ];
        while (!_stop)
        {
            foreach ((byte[] directory, byte[] link) in pairs)
            {
                _swaps +=
                    LibC.renameat2(LibC.CurrentDirectory, in directory[0], LibC.CurrentDirectory, in link[0], Linux.RENAME_EXCHANGE) == 0
                        ? 1
                        : 0;
            }
        }
    }

    private sealed class OneSecret : ITaskDependencies
    {
        public Secret GetSecret(string id) =>
            new()
            {
                Id = id,
                Spec = new SecretSpec
                {
                    Annotations = new Annotations { Name = "password" },
                    Data = ByteString.CopyFromUtf8("hush"),
                },
            };

        public Config? GetConfig(string id) => null;
    }
}
