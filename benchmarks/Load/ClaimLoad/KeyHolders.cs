// SPDX-License-Identifier: Apache-2.0
using System.IO.MemoryMappedFiles;

namespace Load.ClaimLoad;

/// <summary>Detects overlapping holders by recording each key's process ID in a file that all hosts map into memory. Thread-safe.</summary>
internal sealed class KeyHolders : IDisposable
{
    private const int MaxKeys = 1_000_000;

    private readonly MemoryMappedFile _file;
    private readonly MemoryMappedViewAccessor _processes;
    private int _overlaps;

    public KeyHolders(string path)
    {
        var stream = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);
        _file = MemoryMappedFile.CreateFromFile(
            stream,
            mapName: null,
            MaxKeys * sizeof(int),
            MemoryMappedFileAccess.ReadWrite,
            HandleInheritability.None,
            leaveOpen: false
        );
        _processes = _file.CreateViewAccessor();
    }

    /// <summary>Gets how many keys started here while their previous holder was still running them.</summary>
    public int Overlaps => _overlaps;

    public void Enter(int key)
    {
        // A killed process leaves its entries behind.
        int previous = _processes.ReadInt32(key * sizeof(int));
        if (previous != 0 && Directory.Exists($"/proc/{previous}"))
        {
            Interlocked.Increment(ref _overlaps);
        }

        _processes.Write(key * sizeof(int), Environment.ProcessId);
    }

    public void Exit(int key)
    {
        if (_processes.ReadInt32(key * sizeof(int)) == Environment.ProcessId)
        {
            _processes.Write(key * sizeof(int), 0);
        }
    }

    public void Dispose()
    {
        _processes.Dispose();
        _file.Dispose();
    }
}
