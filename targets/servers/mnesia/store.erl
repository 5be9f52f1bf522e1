%% A replicated table of Mnesia that answers requests on a TCP port, one in each line.
-module(store).
-export([main/1]).

-define(NODES, [store@n1, store@n2, store@n3]).

main([Port]) ->
    load_modules(),
    ok = mnesia:start(),

    Options = [{ip, loopback}, {packet, line}, {active, false}],
    {ok, Listener} = gen_tcp:listen(list_to_integer(Port), Options),
    accept(Listener).

%% Loads the code before Mnesia reads its files. A restart then does not load the code again.
load_modules() ->
    ok = application:load(mnesia),
    {ok, Modules} = application:get_key(mnesia, modules),
    Storage = [dets, dets_server, dets_sup, dets_utils, dets_v9],
    Logs = [disk_log, disk_log_1, disk_log_server, disk_log_sup],
    Network = [dist_util, inet_hosts],
    Text = [io, io_lib, io_lib_format, io_lib_pretty, string, unicode_util],
    Others = [filelib, ordsets, timer],
    ok = code:ensure_modules_loaded(Modules ++ Storage ++ Logs ++ Network ++ Text ++ Others).

%% Calls that overlap use different connections, so each connection gets a process.
accept(Listener) ->
    {ok, Socket} = gen_tcp:accept(Listener),
    spawn(fun() -> serve(Socket) end),
    accept(Listener).

serve(Socket) ->
    case gen_tcp:recv(Socket, 0) of
        {ok, Line} ->
            answer(Socket, Line),
            serve(Socket);
        {error, _} ->
            gen_tcp:close(Socket)
    end.

answer(Socket, Line) ->
    Reply =
        case handle(string:tokens(Line, " \r\n")) of
            {atomic, Value} -> io_lib:format("~w~n", [Value]);
            {aborted, Reason} -> io_lib:format("error ~w~n", [Reason])
        end,
    gen_tcp:send(Socket, Reply).

handle(["create"]) ->
    {ok, _} = mnesia:change_config(extra_db_nodes, ?NODES),
    [{atomic, ok} = mnesia:change_table_copy_type(schema, Node, disc_copies) || Node <- ?NODES],
    {atomic, ok} = mnesia:create_table(values, [{disc_copies, ?NODES}, {majority, true}]);
handle(["set", Key, Value]) ->
    mnesia:sync_transaction(fun() -> mnesia:write({values, Key, list_to_integer(Value)}) end);
handle(["get", Key]) ->
    mnesia:transaction(fun() ->
        case mnesia:read(values, Key) of
            [{values, Key, Value}] -> Value;
            [] -> 0
        end
    end).
