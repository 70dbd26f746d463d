// SPDX-License-Identifier: Apache-2.0
namespace Peers;

/// <summary>Stores each command under the key in its first eight bytes. Thread-safe.</summary>
internal sealed class KeyValueTable
{
    public const int CommandBytes = 128;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, byte[]> _values = [];

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _values.Count;
            }
        }
    }

    public static byte[] CreateCommand(long key)
    {
        byte[] command = new byte[CommandBytes];
        Random.Shared.NextBytes(command);
        BitConverter.TryWriteBytes(command, key);
        return command;
    }

    public void Put(byte[] command)
    {
        lock (_gate)
        {
            _values[BitConverter.ToInt64(command)] = command;
        }
    }

    public bool Contains(long key)
    {
        lock (_gate)
        {
            return _values.ContainsKey(key);
        }
    }

    public void Save(Stream output)
    {
        lock (_gate)
        {
            foreach (byte[] value in _values.Values)
            {
                output.Write(value);
            }
        }
    }

    public void Restore(Stream input)
    {
        lock (_gate)
        {
            _values.Clear();
            byte[] buffer = new byte[CommandBytes];
            while (input.ReadAtLeast(buffer, CommandBytes, throwOnEndOfStream: false) == CommandBytes)
            {
                Put([.. buffer]);
            }
        }
    }
}
